/**
 * The control plane with an application whose elements are a few numbers. The checker and the simulator run it. The
 * service takes the same steps with typed arrays.
 *
 * Each element is sent in its own frame, so that frames can overtake each other. What is written is emitted with its
 * position.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Outbox, Protocol, Types } from "../../core/Protocol.js"
import { requestId } from "../../core/Protocol.js"
import { merge } from "./Merge.js"
import * as Shuffle from "./Shuffle.js"
import { stepOf } from "./Sort.js"
import type { Cut } from "./Splitters.js"
import { ascending, partOf } from "./Splitters.js"
import type * as Sort from "./Words.js"

/**
 * The content of a frame: an element, or nothing if a partition gets no element of a split.
 *
 * @since 0.1.0
 * @category models
 */
export type Key = number | undefined

/**
 * The pure functions that this application and the service share. A planted bug replaces one.
 *
 * @since 0.1.0
 * @category models
 */
export interface Parts {
  readonly take: typeof Shuffle.take<Key>
  readonly isComplete: typeof Shuffle.isComplete
  /** The partitions that an element is sent to, which should be exactly one. */
  readonly partsOf: (cuts: ReadonlyArray<Cut<number>>, place: Cut<number>) => ReadonlyArray<number>
  readonly merge: (runs: ReadonlyArray<ReadonlyArray<number>>) => ReadonlyArray<number>
}

/**
 * The functions that are used in production.
 *
 * @since 0.1.0
 * @category constants
 */
export const parts: Parts = {
  take: Shuffle.take,
  isComplete: Shuffle.isComplete,
  partsOf: (cuts, place) => [partOf(cuts, place, ascending)],
  merge: (runs) => merge(runs, ascending)
}

/**
 * What has arrived in the latest round of a coordinator, and the sorted result.
 *
 * @since 0.1.0
 * @category models
 */
export interface Work {
  readonly got: Shuffle.Shuffle<Key>
  readonly sorted: ReadonlyArray<number>
}

/**
 * `works` has one entry for each coordinator.
 *
 * @since 0.1.0
 * @category models
 */
export interface State {
  readonly self: NodeId
  readonly inner: Sort.State<number>
  readonly works: ReadonlyMap<NodeId, Work>
}

/**
 * @since 0.1.0
 * @category models
 */
export type Message =
  | { readonly _tag: "Control"; readonly message: Sort.Message<number> }
  | {
    readonly _tag: "Frame"
    readonly coordinator: NodeId
    readonly label: Shuffle.Label
    readonly key: Key
  }

/**
 * Elements that were written to a job's output, from index `at` on.
 *
 * @since 0.1.0
 * @category models
 */
export interface Written {
  readonly _tag: "Written"
  readonly details: string
  readonly at: number
  readonly keys: ReadonlyArray<number>
}

/**
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{
  state: State
  message: Message
  timer: Sort.Timer
  request: Sort.Request<number>
  reply: Sort.Reply
  event: Written
}>

type Wanted = Extract<Sort.Event<number>, { readonly _tag: "Wanted" }>

/** The id of requests that a node makes to itself. */
const own = requestId(0, 0)

/**
 * Creates the protocol with its application. `inputOf` returns the input of a job from its details, and must return the
 * same at every node.
 *
 * @since 0.1.0
 * @category transformers
 */
export const withNumbers = (
  protocol: Protocol<Sort.Words<number>>,
  inputOf: (details: string) => ReadonlyArray<number>,
  shuffle: Parts = parts
): Protocol<Words> => {
  const host = new Host(protocol, inputOf, shuffle)
  return {
    name: `${protocol.name} of numbers`,
    start: (self, durable, out) => ({
      self: self.id,
      inner: protocol.start(self, durable, host.heard(out, [])), // a starting node asks nothing of the application
      works: new Map()
    }),
    onRequest: (state, id, request, out) =>
      host.run(state, out, (inner) => protocol.onRequest!(state.inner, id, request, inner)),
    onTimer: (state, timer, out) => host.run(state, out, (inner) => protocol.onTimer!(state.inner, timer, inner)),
    onMessage: (state, from, message, out) => {
      if (message._tag === "Control") {
        return host.run(state, out, (inner) => protocol.onMessage(state.inner, from, message.message, inner))
      }
      const { coordinator, key, label } = message
      const work = state.works.get(coordinator)
      const got = shuffle.take(work?.got, label, key)
      if (got === work?.got) return state
      const next = withWork(state, coordinator, { got, sorted: work?.sorted ?? [] })
      const order = state.inner.duties.get(coordinator)?.order
      return order?.job === got.job && order.attempt === got.attempt ? host.settle(next, coordinator, order, out) : next
    }
  }
}

type Out = Outbox<Words>

/** Runs the control plane of a node, and carries out what it asks of the application. */
class Host {
  constructor(
    private readonly protocol: Protocol<Sort.Words<number>>,
    private readonly inputOf: (details: string) => ReadonlyArray<number>,
    private readonly shuffle: Parts
  ) {}

  /** Creates an outbox for the control plane. It collects what the application is asked to do. */
  heard(out: Out, wanted: Array<Wanted>): Outbox<Sort.Words<number>> {
    const send = (to: NodeId, message: Sort.Message<number>): void => out.send(to, { _tag: "Control", message })
    const emit = (event: Sort.Event<number>): void => {
      if (event._tag === "Wanted") wanted.push(event)
    }
    const reply: Out["reply"] = (id, reply) => out.reply(id, reply)
    return {
      send,
      reply,
      emit,
      now: { send, reply, emit },
      persist: () => {},
      setTimer: (timer, min, max) => out.setTimer(timer, min, max),
      cancelTimer: (timer) => out.cancelTimer(timer),
      choose: (n, label) => out.choose(n, label)
    }
  }

  /** Runs a step of the control plane, and then does what it asks of the application. */
  run(state: State, out: Out, step: (inner: Outbox<Sort.Words<number>>) => Sort.State<number>): State {
    const wanted: Array<Wanted> = []
    const inner = step(this.heard(out, wanted))
    const after = inner === state.inner ? state : { ...state, inner }
    return wanted.reduce((state, { coordinator, order }) => this.work(state, coordinator, order, out), after)
  }

  private finish(state: State, coordinator: NodeId, step: Sort.Step, result: Sort.Result<number>, out: Out): State {
    return this.run(
      state,
      out,
      (inner) => this.protocol.onRequest!(state.inner, own, { _tag: "Finished", coordinator, step, result }, inner)
    )
  }

  private work(state: State, coordinator: NodeId, order: Sort.Order<number>, out: Out): State {
    const { task, workers } = order
    const split = workers.indexOf(state.self)
    const input = splitOf(this.inputOf(order.details), split, workers.length)
    switch (task._tag) {
      case "Sample": {
        const sample = input.map((key, index) => ({ key, split, index }))
        return this.finish(state, coordinator, stepOf(order), { _tag: "Sampled", sample }, out)
      }
      case "Shuffle": {
        const keys = order.algorithm === "merge" ? input.toSorted(ascending) : input
        const positions = keys.map((key, index) => ({
          key,
          parts: this.shuffle.partsOf(task.cuts, { key, split, index })
        }))
        const got = workers.reduce((got, worker, rank) => {
          const own = positions.flatMap(({ key, parts }) =>
            parts.filter((part) => Math.floor(part / order.parts) === rank).map(() => key)
          )
          const { attempt, job } = order
          return (own.length === 0 ? [undefined] : own).reduce((got, key, sequence) => {
            const label = { job, attempt, split, sequence, last: sequence >= own.length - 1 }
            if (worker === state.self) return this.shuffle.take(got, label, key)
            out.send(worker, { _tag: "Frame", coordinator, label, key })
            return got
          }, got)
        }, Shuffle.begin(state.works.get(coordinator)?.got, order))
        return this.settle(withWork(state, coordinator, { got, sorted: [] }), coordinator, order, out)
      }
      case "Write": {
        const at = task.counts.slice(0, split).reduce((all, count) => all + count, 0)
        out.emit({ _tag: "Written", details: order.details, at, keys: state.works.get(coordinator)?.sorted ?? [] })
        return this.finish(state, coordinator, stepOf(order), { _tag: "Written" }, out)
      }
    }
  }

  /** Sorts the elements when all of them have arrived. */
  settle(state: State, coordinator: NodeId, order: Sort.Order<number>, out: Out): State {
    const got = state.works.get(coordinator)?.got
    if (order.task._tag !== "Shuffle" || got === undefined || !this.shuffle.isComplete(got, order.workers.length)) {
      return state
    }
    const runs = Shuffle.frames(got).map((run) => run.filter((key) => key !== undefined))
    const sorted = order.algorithm === "merge" ? this.shuffle.merge(runs) : runs.flat().toSorted(ascending)
    const split = splitOf(this.inputOf(order.details), order.workers.indexOf(state.self), order.workers.length)
    const ends = sorted.length === 0 ? undefined : [sorted[0]!, sorted.at(-1)!] as const
    const result = { _tag: "Sorted", read: tally(split), sorted: tally(sorted), ends } as const
    return this.finish(withWork(state, coordinator, { got, sorted }), coordinator, stepOf(order), result, out)
  }
}

const withWork = (state: State, coordinator: NodeId, work: Work): State => ({
  ...state,
  works: new Map(state.works).set(coordinator, work)
})

/** Returns split `rank` of `count`. The sizes of the splits differ by at most one element. */
const splitOf = (input: ReadonlyArray<number>, rank: number, count: number): ReadonlyArray<number> =>
  input.slice(Math.floor((rank * input.length) / count), Math.floor(((rank + 1) * input.length) / count))

const tally = (keys: ReadonlyArray<number>): Sort.Tally => ({
  count: keys.length,
  sum: keys.reduce((sum, key) => sum + key, 0)
})
