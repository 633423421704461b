export enum logLevel {
  NOTHING = 0,
  ERROR = 1,
  WARN = 2,
  INFO = 4,
  DEBUG = 5,
}

export interface Logger extends Record<'error' | 'warn' | 'info' | 'debug', (message: string, extra?: object) => void> {
  /** A logger that prefixes its messages with this name. Without a level of its own, it follows `setLogLevel`. */
  namespace(namespace: string, level?: logLevel): Logger;
  setLogLevel(level: logLevel): void;
}

export interface LogEntry {
  namespace: string;
  level: logLevel;
  label: string;
  log: LoggerEntryContent;
}

export interface LoggerEntryContent {
  readonly timestamp: string;
  readonly message: string;
  // biome-ignore lint/suspicious/noExplicitAny: kafkajs declares this type.
  [key: string]: any;
}

export type logCreator = (level: logLevel) => (entry: LogEntry) => void;

/**
 * `explore` mutes the clients' console logs while it searches, because they would bury the result.
 *
 * @internal
 */
export const consoleLog = { isMuted: false };

/**
 * Writes lines of JSON to the console, unless `create` gives it another target. `KAFKAJS_LOG_LEVEL` overrides the
 * level.
 */
export function createLogger(level: logLevel, create: logCreator = () => toConsole): Logger {
  const forcedName = globalThis.process?.env?.KAFKAJS_LOG_LEVEL?.toUpperCase();
  const forced: logLevel | undefined = logLevel[forcedName as keyof typeof logLevel];
  let sharedLevel = forced ?? level;
  const write = create(sharedLevel);
  const loggerFor = (namespace: string, ownLevel?: logLevel): Logger => {
    const methodFor = (level: logLevel) => (message: string, extra?: object) => {
      if (level > (ownLevel ?? sharedLevel)) return;
      write({
        namespace,
        level,
        label: logLevel[level],
        log: { timestamp: new Date().toISOString(), logger: 'kafkajs', message, ...extra },
      });
    };
    return {
      error: methodFor(logLevel.ERROR),
      warn: methodFor(logLevel.WARN),
      info: methodFor(logLevel.INFO),
      debug: methodFor(logLevel.DEBUG),
      namespace: (name, level) => loggerFor(name, forced ?? level),
      setLogLevel: (level) => {
        sharedLevel = level;
      },
    };
  };
  // Contrary to its own types, kafkajs gives the root logger no namespace.
  return loggerFor(undefined!);
}

function toConsole({ namespace, level, label, log }: LogEntry): void {
  if (consoleLog.isMuted) return;
  const message = namespace ? `[${namespace}] ${log.message}` : log.message;
  const line = JSON.stringify({ level: label, ...log, message });
  if (level === logLevel.ERROR) console.error(line);
  else if (level === logLevel.WARN) console.warn(line);
  else console.log(line);
}
