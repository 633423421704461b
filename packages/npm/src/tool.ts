// Runs one of Kafka's tools for `npx kafka-shore`: connects it to sockets and to the streams of the process.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import * as tls from 'node:tls';

import { messageOf } from './errors.js';
import { readTlsOptions } from './tool-tls.js';
import { ToolProcess, type ToolOutput } from './wasm/kafka_shore.js';

/** Returns false if there is no such tool. Otherwise the process ends when the tool does. */
export function runTool(name: string, words: string[]): boolean {
  const { stdin, stdout } = process;
  const tool = ToolProcess.start(name, words, Boolean(stdin.isTTY && stdout.isTTY), readFileSync, randomBytes(32));
  if (tool) new ToolDriver(tool).start();
  return tool !== undefined;
}

class ToolDriver {
  readonly #tool: ToolProcess;
  readonly #sockets = new Map<number, Socket>();
  #timer: NodeJS.Timeout | undefined;
  #isOutputFull = false;
  #isOutputClosed = false;
  #hasExited = false;

  constructor(tool: ToolProcess) {
    this.#tool = tool;
  }

  start(): void {
    const { stdin, stdout } = process;
    if (this.#tool.wantsInput()) {
      this.#forward(stdin, 'data', (bytes: Buffer) => this.#tool.writeInput(bytes));
      this.#forward(stdin, 'end', () => this.#tool.writeInput(undefined));
    }
    this.#forward(stdout, 'drain', () => {
      this.#isOutputFull = false;
    });
    this.#forward(stdout, 'error', (error: NodeJS.ErrnoException) => this.#closeOutput(error));
    // After the first signal, another one has its default effect.
    for (const signal of ['SIGINT', 'SIGTERM']) {
      process.once(signal, () => {
        this.#tool.interrupt();
        this.#poll();
      });
    }
    this.#poll();
  }

  /** Passes each such event to the tool, and then executes the tool's outputs. */
  #forward<T>(source: NodeJS.EventEmitter, event: string, input: (value: T) => void): void {
    source.on(event, (value: T) => {
      input(value);
      this.#poll();
    });
  }

  #poll(): void {
    clearTimeout(this.#timer);
    while (!this.#isOutputFull) {
      const output = this.#tool.poll();
      if (!output) break;
      this.#execute(output);
    }
    if (this.#hasExited) return;
    if (this.#tool.wantsInput()) process.stdin.resume();
    else process.stdin.pause();
    const millis = this.#isOutputFull ? undefined : this.#tool.nextWake();
    if (millis === undefined) return;
    this.#timer = setTimeout(() => {
      this.#tool.wake();
      this.#poll();
    }, millis);
  }

  #execute(output: ToolOutput): void {
    switch (output.type) {
      case 'dial':
        this.#connect(output);
        break;
      case 'send':
        this.#sockets.get(output.socket)?.write(output.bytes);
        break;
      case 'close':
        this.#disconnect(output.socket);
        break;
      case 'stdout':
        if (!this.#isOutputClosed) this.#isOutputFull = !process.stdout.write(output.bytes);
        break;
      case 'stderr':
        process.stderr.write(output.bytes);
        break;
      case 'exit':
        this.#hasExited = true;
        process.exitCode ??= output.status;
        process.stdin.destroy();
        break;
    }
  }

  #connect({ socket: id, host, port, tls: configs }: Extract<ToolOutput, { type: 'dial' }>): void {
    const options = { host, port, autoSelectFamily: true };
    let socket: Socket;
    try {
      socket = configs ? tls.connect({ ...options, ...readTlsOptions(configs, host) }) : connect(options);
    } catch (error) {
      this.#tool.refused(id, messageOf(error));
      return;
    }
    socket.setNoDelay();
    this.#sockets.set(id, socket);
    this.#forward(socket, configs ? 'secureConnect' : 'connect', () => this.#tool.connected(id));
    this.#forward(socket, 'data', (bytes: Buffer) => this.#tool.receive(id, bytes));
    this.#forward(socket, 'close', () => {
      this.#sockets.delete(id);
      this.#tool.disconnected(id);
    });
    // Node emits 'close' after each error.
    this.#forward(socket, 'error', (error: NodeJS.ErrnoException & { reason?: string }) => {
      // Errors of the network have a system call, except for a reset during the handshake.
      const isOfTls = configs && error.syscall === undefined && error.code !== 'ECONNRESET' && !('errors' in error);
      if (isOfTls) this.#tool.refused(id, error.reason ?? error.message);
    });
  }

  /** Flushes the socket first: with acks=0, the last request may not have left yet. */
  #disconnect(id: number): void {
    const socket = this.#sockets.get(id);
    if (socket?.connecting) socket.destroy();
    else socket?.destroySoon();
  }

  #closeOutput(error: NodeJS.ErrnoException): void {
    if (error.code !== 'EPIPE' && !this.#isOutputClosed) {
      process.stderr.write(`kafka-shore: cannot write the output: ${error.message}\n`);
      process.exitCode = 1;
    }
    this.#isOutputClosed = true;
    this.#isOutputFull = false;
    this.#tool.closeOutput();
  }
}
