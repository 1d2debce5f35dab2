/**
 * Searches as people run them: a new process for each, with its start. Stateright is a library for Rust, and its
 * searches are the examples of its repository.
 */
import { execFile } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { promisify } from "node:util"
import { synodCommand, versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Started } from "../../harness/Suite.js"
import type { Size } from "./searches.js"
import { checksum, searcher, twoPhaseCommit } from "./searches.js"
import * as Spin from "./spin.js"

const run = promisify(execFile)

/** Node.js reads the certificates that NODE_EXTRA_CA_CERTS names at each start. No search uses the network. */
const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined, RUST_LOG: "off" }

/** Runs a command for each search, and reads the counts from what it prints. */
const searching =
  ({ states }: Size, file: string, options: ReadonlyArray<string>, sizeIn: (output: string) => Size) =>
  async (): Promise<Started> => ({
    run: async (n) => {
      const found: Array<Size> = []
      for (let i = 0; i < n / states; i++) {
        found.push(sizeIn((await run(file, options, { env })).stdout))
      }
      return searcher(states, () => found.shift()!).run(n)
    }
  })

const ours = (size: Size, options: ReadonlyArray<string>): Implementation => ({
  name: "synod check",
  role: "ours",
  version: versionOf("effect"),
  start: searching(
    size,
    process.execPath,
    [synodCommand, "check", ...options, "--json"],
    (output) => {
      const { distinctStates: states, generatedStates: edges } = JSON.parse(output) as {
        readonly distinctStates: number
        readonly generatedStates: number
      }
      return { states, edges }
    }
  )
})

/** The folder with Stateright's examples, as Cargo has built them. */
const examples = process.env["STATERIGHT"] ?? ""

const stateright = (size: Size, example: string, options: ReadonlyArray<string>): Implementation => ({
  name: "Stateright",
  role: "external",
  peer: "stateright",
  version: "built",
  requires: {
    installed: () => existsSync(join(examples, example)),
    hint: "set STATERIGHT to the folder target/release/examples of its repository"
  },
  // it uses one thread for each processor that it may use
  start: searching(size, "taskset", ["-c", "0", join(examples, example), "check", ...options], (output) => {
    const [, edges, states] = /Done. states=(\d+), unique=(\d+)/.exec(output) ?? []
    return { states: Number(states), edges: Number(edges) }
  })
})

const spin = (size: Size, managers: number): Implementation => ({
  name: "SPIN",
  role: "external",
  peer: "spin",
  version: "installed",
  requires: { installed: Spin.isInstalled, hint: "Debian: spin, gcc" },
  start: Spin.start(managers, size)
})

const group = (name: string, size: Size, implementations: ReadonlyArray<Implementation>): Group => ({
  name: `${name}, a process for each search`,
  unit: "distinct states per CPU second",
  basis: "cpu",
  operations: size.states,
  quickOperations: size.states,
  atMost: { warmups: 1, rounds: 5 },
  expected: (n) => checksum(n / size.states, size),
  settings: { states: size.states, edges: size.edges },
  implementations
})

const eight: Size = { states: 1_745_408, edges: 18_507_778 }
const paxos: Size = { states: 1_194_428, edges: 2_420_477 }
const register: Size = { states: 1_212_979, edges: 4_730_934 }

const nine: Size = { states: 10_340_352, edges: 123_558_402 }
const withWorkers = (workers: number): Implementation =>
  ours(nine, ["two-phase-commit", "--resource-managers", "9", "--workers", String(workers)])

/** Two processes at once, which share only the machine. */
const separately = async (): Promise<Started> => {
  const one = await withWorkers(1).start()
  return {
    run: async (n) => {
      const [first, second] = await Promise.all([one.run(n / 2), one.run(n / 2)])
      const isRight = [first, second].every((round) => round.checksum === checksum(n / 2 / nine.states, nine))
      return { operations: n, checksum: isRight ? checksum(n / nine.states, nine) : "the counts of a search differ" }
    }
  }
}

/** It needs two free cores. */
const twoWorkers: Group = {
  ...group("two workers, 9 managers", nine, [
    withWorkers(2),
    { ...withWorkers(1), name: "two separate searches", role: "floor", share: 2, start: separately }
  ]),
  unit: "distinct states per second",
  basis: "wall",
  isOnRequest: true
}

export const processes: ReadonlyArray<Group> = [
  ...([[7, twoPhaseCommit], [8, eight]] as const).map(([managers, size]) =>
    group(`two-phase commit, ${managers} managers`, size, [
      ours(size, ["two-phase-commit", "--resource-managers", String(managers)]),
      spin(size, managers),
      stateright(size, "2pc", [String(managers)])
    ])
  ),
  group("Paxos, 3 servers and 3 clients", paxos, [
    ours(paxos, ["paxos", "--clients", "3"]),
    stateright(paxos, "paxos", ["3"])
  ]),
  group("ABD register, 3 servers and 2 clients, ordered", register, [
    ours(register, ["linearizable-register", "--clients", "2", "--servers", "3", "--network", "ordered"]),
    stateright(register, "linearizable-register", ["2", "ordered"])
  ]),
  twoWorkers
]
