/**
 * The types of benchmarks. A suite consists of groups. A group has several implementations of one workload, which run
 * in turns.
 */

/** The result of one round of an implementation. It is valid only if `checksum` is the expected one. */
export interface Round {
  /** Operations that were completed, in the group's unit. */
  readonly operations: number
  /** A value that depends on every message of the round. */
  readonly checksum: string
  /**
   * The duration of the measured part in seconds, if a round also prepares and verifies. Defaults to the whole round.
   */
  readonly wallSeconds?: number
  /** The latency of single operations, in milliseconds. */
  readonly latency?: Latency
  /** The measured value, for groups with the basis "value". */
  readonly value?: number
  /** Further figures by name. Each has its own column. */
  readonly figures?: { readonly [name: string]: number }
}

export interface Latency {
  readonly p50: number
  readonly p99: number
}

/** Runs a round of `n` operations. The implementation keeps running between rounds, like a long-running program. */
export interface Started {
  readonly run: (n: number) => Round | Promise<Round>
  readonly stop?: () => void | Promise<void>
}

/**
 * `ours` is compared with every `peer` and `floor`. A floor is the least that the platform asks for the same work. An
 * `external` peer is another program, measured only on request (`--against`).
 */
export type Role = "ours" | "peer" | "floor" | "external"

export interface Implementation {
  readonly name: string
  readonly role: Role
  /** The name for `--against`; the same for all variants of one peer. */
  readonly peer?: string
  readonly version: string
  /**
   * The part of the group's operations that this implementation runs in a round. Slow peers run fewer, and the report
   * shows this.
   */
  readonly share?: number
  /** Runs in the worker process of this implementation. With `--quick`, it may fill its store with less. */
  readonly start: (isQuick?: boolean) => Promise<Started>
  /**
   * The command of a program that implements the worker's line protocol itself. Returns undefined if it is not
   * installed.
   */
  readonly command?: () => ReadonlyArray<string> | undefined
  /** Whether the required program is installed, and what to install otherwise. */
  readonly requires?: { readonly installed: () => boolean; readonly hint: string }
}

export interface Group {
  readonly name: string
  readonly unit: string
  /**
   * cpu: operations per CPU second of the process tree; wall: operations per second; value: the value that the rounds
   * report, where lower is better.
   */
  readonly basis: "cpu" | "wall" | "value"
  readonly operations: number
  /** For `--quick`. */
  readonly quickOperations: number
  /** Replaces both: a round has `factor` times the rate that an implementation reaches in another group of the suite. */
  readonly pace?: { readonly group: string; readonly implementation: string; readonly factor: number }
  /**
   * Divides each round into this many short turns, in which the implementations alternate. A drift of the machine then
   * hits all of them alike. Only for rates. Defaults to 1.
   */
  readonly turns?: number
  /** Maximum number of warm-ups and rounds, if each takes long. */
  readonly atMost?: { readonly warmups: number; readonly rounds: number }
  /** The time limit of a start or a round in minutes. Defaults to 5. */
  readonly limitMinutes?: number
  /** Runs only when `--case` names it. */
  readonly isOnRequest?: boolean
  /** The figures for which higher is better. For all others, and for the value, lower is better. */
  readonly moreIsBetter?: ReadonlyArray<string>
  /** Returns the checksum of a round of `n` operations, computed without any of the implementations. */
  readonly expected: (n: number) => string
  readonly implementations: ReadonlyArray<Implementation>
  /** Settings that the numbers depend on: sizes, bounds, batch. */
  readonly settings: { readonly [name: string]: string | number }
}

export interface Suite {
  readonly name: string
  /** What it measures, for `synod bench --list`. */
  readonly about: string
  /** Whether fdatasync is measured before and after. */
  readonly usesDisk: boolean
  /** Runs only when the command names it. */
  readonly isOnRequest?: boolean
  readonly groups: ReadonlyArray<Group>
}
