/**
 * Records what the clients of a model see, as a history for the judges of `consistency`.
 *
 * The history keeps only what depends on real time: whether one operation ended before another began. The order of two
 * invocations without a completion between them does not matter, nor does that of two completions. So systems that
 * differ only in this are one state.
 *
 * @since 0.1.0
 */
import type { Vocabulary } from "../../core/Protocol.js"
import { explain } from "../consistency/Explanation.js"
import type { Event, History, ProcessId } from "../consistency/History.js"
import { fromEvents, MalformedHistory } from "../consistency/History.js"
import * as Linearizability from "../consistency/Linearizability.js"
import type { Specification } from "../consistency/Specification.js"
import type { Always } from "./Property.js"
import type { HistoryModel, System, SystemProperty } from "./SystemModel.js"

/**
 * The events, and the number of lost operations of each client. After a lost operation a client continues as another
 * process.
 *
 * @since 0.1.0
 * @category models
 */
export interface ClientHistory<I, O> {
  readonly events: ReadonlyArray<Event<I, O>>
  readonly lost: { readonly [client: number]: number }
}

/**
 * The meaning of a reply: the operation happened with this output, it certainly had no effect, or its outcome is
 * unknown.
 *
 * @since 0.1.0
 * @category models
 */
export type Meaning<O> =
  | { readonly _tag: "Ok"; readonly output: O }
  | { readonly _tag: "Fail" }
  | { readonly _tag: "Unknown" }

/**
 * Records requests as operations. A request without an input is ignored.
 *
 * @example
 * ```ts
 * import type { Protocol } from "synod"
 * import type { Specification } from "synod/lab"
 * import { ClientHistory } from "synod/lab"
 *
 * type ProtocolTypes = Protocol.Types<{ request: "read" | { write: number }; reply: number | null }>
 * // for the `history` of a system model whose clients use a register
 * const history = ClientHistory.record<ProtocolTypes, Specification.RegisterInput, Specification.Value>({
 *   input: (request) => request === "read" ? { _tag: "Read" } : { _tag: "Write", value: request.write },
 *   meaning: (reply) => ({ _tag: "Ok", output: reply })
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const record = <P extends Vocabulary, I, O>(of: {
  readonly input: (request: P["request"]) => I | undefined
  readonly meaning: (reply: P["reply"], request: P["request"], state: P["state"]) => Meaning<O>
}): HistoryModel<P["message"], ClientHistory<I, O>, P["event"], P["request"], P["reply"]> => {
  type Story = ClientHistory<I, O>
  const processOf = ({ lost }: Story, client: number): ProcessId => `${client}.${lost[client] ?? 0}`
  const unknown = (story: Story, client: number): Story => ({
    events: note(story.events, { type: "info", process: processOf(story, client) }),
    lost: { ...story.lost, [client]: (story.lost[client] ?? 0) + 1 }
  })
  return {
    initial: { events: [], lost: {} },
    onDeliver: (story) => story,
    onSend: (story) => story,
    onRequest: (story, client, request) => {
      const input = of.input(request)
      if (input === undefined) return story
      return { ...story, events: note(story.events, { type: "invoke", process: processOf(story, client), input }) }
    },
    onReply: (story, client, reply, request, state) => {
      if (of.input(request) === undefined) return story
      const process = processOf(story, client)
      const meaning = of.meaning(reply, request, state as P["state"]) // the state is that of the model
      switch (meaning._tag) {
        case "Ok":
          return { ...story, events: note(story.events, { type: "ok", process, output: meaning.output }) }
        case "Fail":
          return { ...story, events: note(story.events, { type: "fail", process }) }
        case "Unknown":
          return unknown(story, client)
      }
    },
    onLost: (story, client, request) => of.input(request) === undefined ? story : unknown(story, client)
  }
}

/** Adds an event, in its canonical position among the events whose order does not matter. */
const note = <I, O>(events: ReadonlyArray<Event<I, O>>, event: Event<I, O>): ReadonlyArray<Event<I, O>> => {
  let at = events.length
  while (at > 0) {
    const before = events[at - 1]!
    if ((before.type === "invoke") !== (event.type === "invoke") || before.process < event.process) break
    at--
  }
  return events.toSpliced(at, 0, event)
}

/**
 * Returns the claim that the history of the clients is linearizable. It is checked once for each history, and a
 * failure lists the operations and marks the one that no order explains. Throws a `RangeError` if the history is too
 * long to be checked.
 *
 * @example
 * ```ts
 * import { ClientHistory, Specification } from "synod/lab"
 *
 * // for the `properties` of a system model whose `history` is that of `record`
 * const properties = [ClientHistory.linearizable(Specification.casRegister())]
 * ```
 *
 * @since 0.1.0
 * @category properties
 */
export const linearizable = <P extends Vocabulary, S, I, O>(
  specification: Specification<S, I, O>
): SystemProperty<P, ClientHistory<I, O>> => {
  const judge = ({ history }: System<P, ClientHistory<I, O>>) =>
    Linearizability.check(specification, historyOf(history))
  const claim: Judging<System<P, ClientHistory<I, O>>> = {
    name: "linearizable",
    kind: "always",
    reads: "history",
    isLasting: true,
    judge,
    holds: (system) => {
      const { verdict } = judge(system)
      if (verdict === "unknown") {
        throw new RangeError("the history of the clients is too long to be judged: give the model fewer requests")
      }
      return verdict === "consistent"
    },
    explain: (system) =>
      explain(specification, historyOf(system.history), judge(system), (process) => `client ${clientOf(process)}`)
  }
  return claim
}

/**
 * A claim that also gives the evidence for its verdict, which traces draw.
 *
 * @internal
 */
export interface Judging<S> extends Always<S, "history"> {
  readonly judge: (state: S) => Linearizability.Result
}

/** @internal */
export const isJudging = <P extends Vocabulary, H>(claim: SystemProperty<P, H>): claim is Judging<System<P, H>> =>
  "judge" in claim

/** @internal */
export const isClientHistory = (history: unknown): history is ClientHistory<unknown, unknown> =>
  typeof history === "object" && history !== null && Object.keys(history).length === 2 && "lost" in history &&
  "events" in history && Array.isArray(history.events) &&
  history.events.every((event) => typeof event?.process === "string" && typeof event.type === "string")

/** @internal */
export const historyOf = <I, O>({ events }: ClientHistory<I, O>): History<I, O> => {
  const history = fromEvents(events)
  if (history instanceof MalformedHistory) throw history
  return history
}

/**
 * Returns the number of the client that ran as this process.
 *
 * @internal
 */
export const clientOf = (process: ProcessId): number => parseInt(String(process))
