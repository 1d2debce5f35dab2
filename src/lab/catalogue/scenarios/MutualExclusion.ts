/**
 * The classic algorithms of mutual exclusion. A client at each node enters and leaves the critical section repeatedly.
 *
 * By default an algorithm runs on reliable links and a disk, so that it tolerates all faults except Byzantine ones. It
 * can also run on links alone or without either, to show what it tolerates by itself.
 *
 * The checks are: at most one client is inside after every step; in the history of the clients, each entry has a larger
 * token and begins after the previous one has ended; and every client can enter after the faults have ended.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Answer, Request, Seat } from "../../../protocols/mutual-exclusion/Door.js"
import { recoverable, resume } from "../../../protocols/reliable-link/Recoverable.js"
import { reliable } from "../../../protocols/reliable-link/ReliableLink.js"
import { makeRecorder, type Recorder } from "../../consistency/History.js"
import * as Linearizability from "../../consistency/Linearizability.js"
import type { LockInput } from "../../consistency/Locks.js"
import { fencedLock } from "../../consistency/Locks.js"
import type { Value } from "../../consistency/Specification.js"
import type { Client, ClientApi, Member, Parameters, Scenario, Session } from "../../simulation/Scenario.js"
import type { Algorithm, Name } from "../checked/ExclusionBugs.js"
import { names, use } from "../checked/ExclusionBugs.js"
import type { Speaks } from "../checked/MutualExclusion.js"

export {
  /**
   * The names of the algorithms, which are also the names of their scenarios.
   *
   * @since 0.1.0
   * @category constants
   */
  names
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  /**
   * The layers below the algorithm. Defaults to `disk`: reliable links, and a disk that stores the state of each node.
   */
  readonly below?: "nothing" | "links" | "disk"
  /** A planted bug of the algorithm, by its name in the catalogue of models. */
  readonly bug?: string
}

/**
 * Creates the scenario of an algorithm and passes it to a function that works for all of them. Throws a `RangeError` if
 * the algorithm does not have the given bug.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <A>(name: Name, shape: Shape, run: <P extends Vocabulary>(scenario: Scenario<P>) => A): A =>
  use(name, <S extends Seat, M>({ bugs, protocol }: Algorithm<S, M>): A => {
    const { below = "disk", bug } = shape
    const planted = bug === undefined ? protocol : bugs[bug]?.plant(protocol)
    if (planted === undefined) throw new RangeError(`${name} has no bug ${JSON.stringify(bug)}`)
    if (below === "nothing") return run(scenarioOf(name, shape, planted, ({ state }) => state))
    const linked = reliable(planted)
    if (below === "links") return run(scenarioOf(name, shape, linked, ({ state }) => state?.inner))
    // for a node that is down, the state on its disk counts
    return run(scenarioOf(name, shape, recoverable(linked, resume), ({ durable, state }) => (state ?? durable)?.inner))
  })

const scenarioOf = <S, M, T, R, D>(
  name: Name,
  shape: Shape,
  protocol: Protocol<Speaks<S, M, T, R, D>>,
  seatOf: (member: Member<Speaks<S, M, T, R, D>>) => Seat | undefined
): Scenario<Speaks<S, M, T, R, D>> => {
  const nodes = Array.from({ length: shape.nodes }, (_, i) => NodeIds.make(`n${i + 1}`))
  const { below, bug } = shape
  return {
    name,
    parameters: {
      nodes: shape.nodes,
      ...(below === undefined ? {} : { below }),
      ...(bug === undefined ? {} : { bug })
    },
    nodes,
    protocol: () => protocol,
    session: () => session(nodes, seatOf),
    digest
  }
}

/** Returns a number for any message. */
const digest = (message: unknown): number => {
  if (typeof message === "number") return message
  if (typeof message === "string") return message.length
  if (typeof message !== "object" || message === null) return 0
  let sum = 0
  for (const value of Object.values(message)) sum = (sum * 31 + digest(value)) % 0x1000000
  return sum
}

/** The state that the clients share. */
interface Seen {
  readonly recorder: Recorder<LockInput, Value>
  /** The number of entries of each client. */
  readonly entries: Array<number>
}

const session = <S, M, T, R, D>(
  nodes: ReadonlyArray<NodeId>,
  seatOf: (member: Member<Speaks<S, M, T, R, D>>) => Seat | undefined
): Session<Speaks<S, M, T, R, D>> => {
  const seen: Seen = { recorder: makeRecorder<LockInput, Value>(), entries: nodes.map(() => 0) }
  let before: ReadonlyArray<number> = []
  const judge = () => Linearizability.check(fencedLock(), seen.recorder.history())
  return {
    clients: nodes.map((_, i) => (api: ClientApi<Speaks<S, M, T, R, D>>) => new Visitor(api, i, seen)),
    operations: () => seen.entries.reduce((sum, count) => sum + count, 0),
    always: (members, changed) => {
      const isInside = (member: Member<Speaks<S, M, T, R, D>>) => seatOf(member)?.door._tag === "Inside"
      if (!isInside(members[changed]!)) return undefined
      const inside = members.filter(isInside)
      return inside.length < 2
        ? undefined
        : { property: "Exclusion", detail: `${inside.map(({ id }) => id).join(" and ")} are inside` }
    },
    onHeal: () => before = [...seen.entries],
    eventually: [{
      property: "EverybodyGetsIn",
      within: 3_000,
      missing: () => {
        const waiting = seen.entries.findIndex((count, client) => count === before[client])
        return waiting === -1 ? undefined : `the client of ${nodes[waiting]} was not let in`
      }
    }],
    atEnd: () => {
      const result = judge()
      return result.verdict === "consistent"
        ? []
        : [{
          property: "FencedLock",
          detail: `the history of the clients is ${result.verdict}: ${JSON.stringify(result)}`
        }]
    },
    seen: { size: () => seen.recorder.size, history: () => seen.recorder.history(), judge }
  }
}

/** A client that waits until it can enter. It repeats requests without an answer. */
class Visitor<S, M, T, R, D> implements Client<Speaks<S, M, T, R, D>> {
  private wish: Request["_tag"] = "Enter"
  private isAsking = false

  constructor(
    private readonly api: ClientApi<Speaks<S, M, T, R, D>>,
    private readonly index: number,
    private readonly seen: Seen
  ) {}

  onWake(): void {
    const { api, index, seen, wish } = this
    if (!this.isAsking) {
      if (wish === "Enter" && api.isClosing()) return
      seen.recorder.invoke(index, {
        _tag: wish === "Enter" ? "Acquire" : "Release",
        key: "lock",
        holder: String(index)
      })
      this.isAsking = true
    }
    api.ask(api.nodes[index]!, { _tag: wish }, 1_000)
  }

  onReply(reply: Answer | undefined): void {
    const { api, index, seen } = this
    if (reply === undefined) return api.sleep(10)
    this.isAsking = false
    seen.recorder.ok(index, reply._tag === "Granted" ? reply.token : true)
    if (reply._tag === "Granted") seen.entries[index]!++
    this.wish = reply._tag === "Granted" ? "Leave" : "Enter"
    api.sleep(1 + api.choose(reply._tag === "Granted" ? 10 : 40, "stay"))
  }
}

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = <A>(
  name: Name,
  given: Parameters,
  run: <P extends Vocabulary>(scenario: Scenario<P> | string) => A
): A => {
  const { below, bug, nodes, ...rest } = given
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) return run(`${unknown}: is not a parameter of ${name}`)
  if (typeof nodes !== "number" || !Number.isInteger(nodes) || nodes < 1 || nodes > 100) {
    return run(`nodes: must be an integer from 1 to 100, got ${JSON.stringify(nodes)}`)
  }
  if (below !== undefined && below !== "nothing" && below !== "links" && below !== "disk") {
    return run(`below: must be nothing, links or disk, got ${JSON.stringify(below)}`)
  }
  const known = use(name, ({ bugs }) => Object.keys(bugs))
  if (bug !== undefined && !known.some((one) => one === bug)) {
    return run(`bug: unknown name ${JSON.stringify(bug)}; valid names are ${known.join(", ")}`)
  }
  return make(name, { nodes, ...(below && { below }), ...(bug === undefined ? {} : { bug: String(bug) }) }, run)
}
