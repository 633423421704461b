/** What the editor tells the page. `CodeEvent` in src/ui/editor/mod.rs has the same variants. */
export type CodeEvent =
  | 'Started'
  | { Edited: [name: string, source: string] }
  | { TopologyShown: [id: string, source: string] | null }
  | { CaretMoved: number }
  | { RunTopology: [id: string, source: string] }
  | { StopTopology: string }
  | { Row: { kind: 'row' | 'problem'; text: string } }
  | { TestEnded: { file: string; passed: boolean } };

export function tellPage(data: CodeEvent): void {
  dispatchEvent(new MessageEvent('editor-pane', { data }));
}
