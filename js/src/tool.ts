// Runs one of Kafka's tools for `npx kafka-shore`: connects it to sockets and to the streams of the process.
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';

import { ToolProcess, type ToolOutput } from './wasm/kafka_shore.js';

/** Returns false if there is no such tool. Otherwise the process ends when the tool does. */
export function runTool(name: string, words: string[]): boolean {
  const { stdin, stdout } = process;
  const tool = ToolProcess.start(name, words, Boolean(stdin.isTTY && stdout.isTTY), readFileSync);
  if (tool) drive(tool);
  return tool !== undefined;
}

function drive(tool: ToolProcess): void {
  const { stdin, stdout, stderr } = process;
  const sockets = new Map<number, Socket>();
  let timer: NodeJS.Timeout | undefined;
  let isOutputFull = false;
  let isOutputClosed = false;
  let hasExited = false;

  /** Passes an event to the tool, and carries out what follows. */
  const on =
    <T extends unknown[]>(input: (...values: T) => void) =>
    (...values: T): void => {
      input(...values);
      clearTimeout(timer);
      for (let output; !isOutputFull && (output = tool.poll()); ) handle(output);
      if (hasExited) return;
      if (tool.wantsInput()) stdin.resume();
      else stdin.pause();
      const millis = isOutputFull ? undefined : tool.nextWake();
      if (millis !== undefined) {
        timer = setTimeout(
          on(() => tool.wake()),
          millis,
        );
      }
    };

  const handle = (output: ToolOutput): void => {
    switch (output.type) {
      case 'dial': {
        const socket = connect({ host: output.host, port: output.port, noDelay: true, autoSelectFamily: true });
        socket.on(
          'connect',
          on(() => tool.connected(output.socket)),
        );
        socket.on(
          'data',
          on((bytes: Buffer) => tool.receive(output.socket, bytes)),
        );
        socket.on(
          'close',
          on(() => (sockets.delete(output.socket), tool.disconnected(output.socket))),
        );
        // Node emits 'close' after each error.
        socket.on('error', () => undefined);
        return void sockets.set(output.socket, socket);
      }
      case 'send':
        return void sockets.get(output.socket)?.write(output.bytes);
      case 'close': {
        // With acks=0, the last request may not have left yet.
        const socket = sockets.get(output.socket);
        return socket?.connecting ? void socket.destroy() : socket?.destroySoon();
      }
      case 'stdout':
        isOutputFull = !isOutputClosed && !stdout.write(output.bytes);
        return;
      case 'stderr':
        return void stderr.write(output.bytes);
      case 'exit':
        hasExited = true;
        process.exitCode ??= output.status;
        return void stdin.destroy();
    }
  };

  if (tool.wantsInput()) {
    stdin.on(
      'data',
      on((bytes: Buffer) => tool.writeInput(bytes)),
    );
    stdin.on(
      'end',
      on(() => tool.writeInput(undefined)),
    );
  }
  stdout.on(
    'drain',
    on(() => (isOutputFull = false)),
  );
  const closeOutput = (error: NodeJS.ErrnoException): void => {
    if (error.code !== 'EPIPE' && !isOutputClosed) {
      stderr.write(`kafka-shore: cannot write the output: ${error.message}\n`);
      process.exitCode = 1;
    }
    isOutputClosed = true;
    isOutputFull = false;
    tool.closeOutput();
  };
  stdout.on('error', on(closeOutput));
  // After the first signal, another one has its default effect.
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.once(
      signal,
      on(() => tool.interrupt()),
    );
  }
  on(() => undefined)();
}
