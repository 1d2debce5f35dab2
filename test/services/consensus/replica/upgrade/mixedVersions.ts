/**
 * A cluster whose nodes crash, are upgraded and are rolled back while clients work. The seed determines the whole run.
 */
import { assert } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import * as EffectResult from "effect/Result"
import * as Choice from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import * as Collections from "synod/lab/consistency/Collections"
import * as History from "synod/lab/consistency/History"
import * as Linearizability from "synod/lab/consistency/Linearizability"
import type { Value } from "synod/lab/consistency/Specification"
import * as Grudge from "synod/network/Grudge"
import type { Replica, StartError } from "synod/services/ReplicatedStateMachine"
import { sized } from "../../../../scale.js"
import * as Crashing from "../../../crashing.js"
import type { Append, Result, State } from "./releases.js"
import * as Releases from "./releases.js"

/** The reasons for which a node may stop. The last release reads everything, so it never stops. */
const reasons = /machine "?releases"?.*(was written|is in force|cannot be read|does not accept)|start this node with/s

const last = 2

interface Node {
  readonly name: string
  release: number
  /**
   * The release that its disk began with. Data know no way back to Schemas that they never had
   * (docs/services/changing-schemas.md).
   */
  earliest: number
  /** The number of its starts. */
  starts: number
  /** Absent while the node is stopped. */
  replica: Replica<State, Append, Result> | undefined
  /** Whether it is being stopped or started. */
  isBusy: boolean
}

/** The outcome of a command, as its client knows it. */
interface Proposed {
  readonly meaning: string
  readonly note: string | undefined
  outcome: "ok" | "refused" | "unknown"
}

/** Every operation ends within its time limit. */
const within = (seconds: number, what: string) => <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.timeoutOrElse(effect, {
    duration: `${seconds} seconds`,
    orElse: () => Effect.fail(new Error(`${what} hangs: no end after ${seconds} s`))
  })

export const story = (algorithm: keyof typeof Crashing.algorithms) =>
  Effect.gen(function*() {
    const choice = Choice.random(yield* Random.nextIntBetween(0, 2 ** 31, { halfOpen: true }))
    const draw = (n: number, label: string) => choice.below(n, label)
    const releases = Releases.draw(choice.fork("releases"))
    const voters = ["a", "b", "c", "d", "e"].slice(0, draw(3, "five") === 2 ? 5 : 3)
    const cluster = yield* Crashing.make<State, Append, Result>(algorithm, choice.fork("cluster"), voters, {
      snapshotEvery: [4, 16, 4_096][draw(3, "snapshots")]!,
      checkpointBytes: [2_000, 1_000_000][draw(2, "checkpoints")]!
    })
    const base = draw(5, "first release") === 4 ? 1 : 0
    const nodes = voters.map((name): Node => ({
      name,
      release: base,
      earliest: base,
      starts: 0,
      replica: undefined,
      isBusy: false
    }))
    const any = () => nodes[draw(nodes.length, "node")]!

    const start = (node: Node, release: number): Effect.Effect<void, StartError | Error> =>
      Effect.gen(function*() {
        node.starts++
        yield* Effect.log(`${node.name} starts with release ${release}`)
        const started = yield* Effect.result(
          within(60, `the start of ${node.name}`)(cluster.start(node.name, releases.machines[release]!))
        )
        if (EffectResult.isSuccess(started)) {
          node.release = release
          node.replica = started.success
          return
        }
        yield* Effect.log(`${node.name} does not start: ${started.failure.message}`)
        if (release === last || !reasons.test(started.failure.message)) return yield* Effect.fail(started.failure)
        yield* start(node, release + 1)
      })

    /** The operations in progress besides those of the clients. */
    const works: Array<Fiber.Fiber<void, StartError | Error>> = []
    const work = (node: Node, effect: Effect.Effect<void, StartError | Error>) =>
      Effect.suspend(() => {
        node.isBusy = true
        const done = Effect.sync(() => {
          node.isBusy = false
        })
        return Effect.map(Effect.forkChild(Effect.andThen(effect, done)), (fiber) => void works.push(fiber))
      })
    const worked = Effect.gen(function*() {
      for (let i = 0; i < works.length; i++) yield* Fiber.join(works[i]!)
    })

    const away = (node: Node, stop: Effect.Effect<void>, millis: number, release: number) =>
      work(
        node,
        Effect.gen(function*() {
          yield* within(60, `the stop of ${node.name}`)(stop)
          node.replica = undefined
          yield* Effect.sleep(millis)
          yield* start(node, release)
        })
      )

    const recorder = History.makeRecorder<Collections.LogInput, Value>()
    const proposals = new Map<string, Proposed>()
    const clock = { isOver: false }

    /** Voters that cannot read a note, as a replica knows them, each with its number of starts. */
    const withoutNotes = ({ status }: Replica<State, Append, Result>) =>
      Effect.map(
        status,
        ({ members }) =>
          nodes.flatMap(({ name, release, starts }) =>
            release === 0 && members.some(({ node, role }) => node === name && role === "voter")
              ? [`${name} ${starts}`]
              : []
          )
      )

    const client = (node: Node) =>
      Effect.gen(function*() {
        const own = choice.fork(`client ${node.name}`)
        let lifetime = 0
        for (let i = 0; !clock.isOver; i++) {
          yield* Effect.sleep(20 + own.below(600, "think"))
          const { release, replica } = node
          if (replica === undefined) continue
          const process = `${node.name}${lifetime}`
          const key = `k${own.below(2, "key")}`
          const ended = <A, E extends { readonly _tag: string }>(
            exit: Exit.Exit<A, E | Error>,
            value: (a: A) => Value
          ) => {
            if (Exit.isSuccess(exit)) {
              recorder.ok(process, value(exit.value))
              return "ok"
            }
            const error = Cause.squash(exit.cause) as { readonly _tag?: string }
            if (error._tag === "Unavailable") {
              recorder.fail(process)
              return "refused"
            }
            if (error._tag !== "OutcomeUnknown") throw error
            recorder.info(process)
            lifetime++
            return "unknown"
          }
          if (own.below(4, "read") === 0) {
            recorder.invoke(process, { _tag: "Entries", key })
            const read = replica.read((state) => Releases.entriesOf(state, key), { timeout: "2 seconds" })
            ended(
              yield* Effect.exit(within(20, "a read")(read)),
              (entries) => JSON.stringify(entries.map(({ id }) => id))
            )
            continue
          }
          const id = `${node.name}${i}`
          const { meaning, part } = releases.part(own, release)
          const note = release > 0 && own.below(4, "note") === 0 ? `note ${id}` : undefined
          const proposed: Proposed = { meaning, note, outcome: "unknown" }
          proposals.set(id, proposed)
          recorder.invoke(process, { _tag: "Append", key, value: id })
          const command: Append = { _tag: "Append", key, id, part, ...(note === undefined ? {} : { note }) }
          const unable = note === undefined ? [] : yield* withoutNotes(replica)
          const exit = yield* Effect.exit(within(20, "a command")(replica.propose(command, { timeout: "2 seconds" })))
          proposed.outcome = ended(exit, ({ index }) => index)
          if (proposed.outcome === "refused" || unable.length === 0) continue
          const still = (yield* withoutNotes(replica)).filter((one) => unable.includes(one))
          assert.deepStrictEqual(still, [], `${id} was proposed although a voter cannot read it`)
        }
      })

    const calm = cluster.cut("partition", Grudge.empty)
    const partition = () => {
      const ids = nodes.map(({ name }) => NodeId.make(name))
      const at = 1 + draw(ids.length - 1, "side")
      const sides = [ids.slice(0, at), ids.slice(at)] as const
      return [Grudge.components(...sides), Grudge.oneWay(...sides), Grudge.majoritiesRing(ids)][draw(3, "partition")]!
    }

    let hasLostDisk = false

    const moved = ({ earliest, release }: Node, by: number) => Math.max(earliest, Math.min(last, release + by))
    /** All nodes are upgraded, or rolled back, one by one. */
    const roll = (by: number) =>
      Effect.forEach(nodes, (node) =>
        Effect.gen(function*() {
          if (!node.isBusy) yield* away(node, cluster.stop(node.name), 50, moved(node, by))
          yield* Effect.sleep(300)
        }), { discard: true })

    const event = Effect.gen(function*() {
      const node = any()
      const release = moved(node, [0, 1, 1, -1][draw(4, "release")]!)
      const millis = draw(4, "long") === 0 ? 8_000 : draw(1_000, "away")
      const kind = draw(12, "event")
      if (kind > 9) return yield* roll(draw(3, "back") === 0 ? -1 : 1)
      if (kind < 6) {
        if (node.isBusy) return
        if (kind < 3) return yield* away(node, cluster.crash(node.name, draw(3, "keep")), millis, release)
        if (kind < 5) return yield* away(node, cluster.stop(node.name), millis, release)
        if (hasLostDisk) return yield* node.replica?.crash(new Error("on purpose")) ?? Effect.void
        hasLostDisk = true
        node.earliest = release
        yield* Effect.log(`${node.name} loses its disk`)
        const lose = Effect.andThen(cluster.crash(node.name, 0), cluster.loseDisk(node.name))
        return yield* away(node, lose, millis, release)
      }
      if (kind < 8) {
        yield* cluster.cut("partition", partition())
        yield* Effect.forkChild(Effect.andThen(Effect.sleep(draw(2_500, "partition")), calm))
        return
      }
      if (kind === 8) {
        return yield* cluster.faults.setFaults(
          draw(2, "faults") === 0 ? {} : {
            loss: 0.1,
            duplication: 0.1,
            reordering: { probability: 0.2, within: 300 },
            delay: { _tag: "Exponential", min: 0, mean: 10 }
          }
        )
      }
      if (nodes.length > voters.length) return
      const newcomer: Node = {
        name: "z",
        release,
        earliest: release,
        starts: 0,

        replica: undefined,
        isBusy: false
      }
      nodes.push(newcomer)
      yield* Effect.log("z joins")
      yield* work(newcomer, Effect.andThen(start(newcomer, release), Effect.ignore(admit(node))))
    })

    /** A replica that stopped itself reports the reason, and gets the next release. */
    const look = Effect.forEach(nodes, (node) =>
      Effect.gen(function*() {
        if (node.isBusy || node.replica === undefined) return
        const { problem, role } = yield* node.replica.status
        if (role !== "stopped") return
        yield* Effect.log(`${node.name} has stopped: ${problem}`)
        if (node.release === last || !reasons.test(problem ?? "")) {
          return yield* Effect.fail(new Error(`${node.name} stopped with release ${node.release}: ${problem}`))
        }
        yield* away(node, cluster.stop(node.name), 100, node.release + 1)
      }), { discard: true })

    for (const node of nodes) yield* start(node, base)
    const clients = yield* Effect.forEach(voters, (_, i) => Effect.forkChild(client(nodes[i]!)))
    for (let events = sized(5, 8) + draw(sized(3, 10), "events"); events > 0; events--) {
      yield* Effect.sleep(draw(800, "between"))
      yield* event
      yield* look
    }
    clock.isOver = true
    yield* Effect.log("the faults end")
    yield* cluster.faults.setFaults({})
    yield* calm
    yield* worked
    yield* look
    yield* worked
    yield* Effect.forEach(clients, Fiber.join)
    for (const node of nodes) {
      if (node.release < last) yield* away(node, cluster.stop(node.name), 0, last)
      yield* worked
    }
    const states = yield* settled(nodes)
    yield* Effect.sync(() => judge(releases, proposals, states, nodes))
    const verdict = Linearizability.check(Collections.log(), recorder.history())
    assert.strictEqual(verdict.verdict, "consistent", JSON.stringify(verdict))
  })

/** Adds the new member. The change is made once, even if it is requested again. */
const admit = ({ name, replica }: Node) =>
  replica === undefined
    ? Effect.void
    : within(60, `the change of the members at ${name}`)(
      replica.changeMembership([{ _tag: "AddLearner", id: NodeId.make("z"), promote: true }], { id: "z" })
    )

/** The state at each node, once all are members, in the last version. */
const settled = (nodes: ReadonlyArray<Node>) =>
  Effect.gen(function*() {
    for (const { name, replica } of nodes) {
      const isVoter = Effect.map(
        replica!.status,
        ({ members, version }) =>
          version === last && members.some(({ node, role }) => node === name && role === "voter")
      )
      const admitted = Effect.repeat(Effect.delay(isVoter, 200), { until: (holds) => holds })
      if (name === "z") yield* Effect.retry(admit(nodes[0]!), { times: 5 })
      yield* Effect.catch(
        within(60, `${name} as a voter`)(admitted),
        (error) =>
          Effect.flatMap(
            replica!.status,
            (status) => Effect.fail(new Error(`${error.message}: ${JSON.stringify(status)}`))
          )
      )
    }
    return yield* Effect.forEach(
      nodes,
      ({ name, replica }) => within(20, `a read at ${name}`)(replica!.read((state) => state))
    )
  })

const judge = (
  releases: Releases.Releases,
  proposals: ReadonlyMap<string, Proposed>,
  states: ReadonlyArray<State>,
  nodes: ReadonlyArray<Node>
) => {
  const told = ({ entries }: State) =>
    entries.map(({ id, key, note, part, version }) => [key, id, version, note, releases.meaningOf(part)].join(" "))
  const [first] = states
  for (const [i, state] of states.entries()) {
    const [here, there] = [told(state), told(first!)]
    const at = here.findIndex((entry, i) => entry !== there[i])
    assert.strictEqual(here[at], there[at], `${nodes[i]!.name} and ${nodes[0]!.name} differ in entry ${at}`)
    assert.strictEqual(here.length, there.length, `${nodes[i]!.name} and ${nodes[0]!.name} have other entries`)
  }
  const { entries } = first!
  const executed = new Map(entries.map((entry) => [entry.id, entry]))
  assert.strictEqual(executed.size, entries.length, "a command was executed twice")
  for (const [id, { meaning, note, outcome }] of proposals) {
    const entry = executed.get(id)
    if (outcome === "refused") assert.isUndefined(entry, `${id} was refused, and executed`)
    if (outcome === "ok") assert.isDefined(entry, `${id} was acknowledged, and is lost`)
    if (entry === undefined) continue
    assert.strictEqual(releases.meaningOf(entry.part), meaning, `${id} has another meaning`)
    assert.strictEqual(entry.note, note, `${id} has another note`)
  }
  const versions = entries.map(({ version }) => version)
  assert.deepStrictEqual(versions, versions.toSorted(), "the version went back")
}
