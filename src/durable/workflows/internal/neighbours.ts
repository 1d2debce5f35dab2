/** Callers that wait for an execution at its own node. Its steps notify them, so they need no poll. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../fibers/Microtask.js"
import { interrupt } from "../../../fibers/resumption.js"
import * as Durations from "../../../time/Durations.js"
import type { Target } from "../../actors/internal/calls/calls.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import type { Epoch } from "../../actors/internal/partition/Epoch.js"
import type { State } from "./execution/data.js"
import type { Summary } from "./execution/declaration.js"

type Outcome = Pick<Summary, "exit" | "status">

/** Gets an outcome only when that is durable. */
type Listener = (outcome?: Outcome) => void

/** By node, and by the id of the actor. */
const listeners = new WeakMap<Environment["tasks"], Map<string, Set<Listener>>>()

/** No step tells of a purge, so a caller polls after this time. */
const maxWaitMillis = 5_000

/** Returns the state of an execution that is awake at this node. It may not be durable yet. */
export const stateHere = ({ key, node, partition }: Target): State | undefined =>
  node.hosting.partitions.get(partition)?.actors.get(key)?.memory.state.value as State | undefined // it is an execution

/** The end of the epoch also calls the listener. Returns how to remove it. */
const listen = (epoch: Epoch, actorId: string, listener: Listener): () => void => {
  const { tasks } = epoch.env
  const ofNode = listeners.getOrInsertComputed(tasks, () => new Map())
  const all = ofNode.getOrInsertComputed(actorId, () => new Set())
  const onClose = (): void => listener()
  all.add(listener)
  epoch.onClose.add(onClose)
  return () => {
    epoch.onClose.delete(onClose)
    all.delete(listener)
    if (all.size === 0 && ofNode.get(actorId) === all) ofNode.delete(actorId)
  }
}

/** Call it in a step that publishes. A question that follows is answered after the commit of that step. */
export const notifyNeighbours = ({ tasks }: Environment, actorId: string): void =>
  listeners.get(tasks)?.get(actorId)?.forEach((notify) => notify())

/** Runs the request that ends an execution. The listeners then hear of its answer, and not of its step. */
export const tellNeighbours = <A>({ tasks }: Environment, actorId: string, outcome: Outcome, end: Effect.Effect<A>) =>
  Effect.suspend(() => {
    const all = listeners.get(tasks)?.get(actorId)
    if (all === undefined) return end
    listeners.get(tasks)?.delete(actorId)
    return Effect.onExit(end, (exit) =>
      Effect.sync(() => {
        const isDurable = exit._tag === "Success" && exit.value === true
        for (const notify of all) notify(isDurable ? outcome : undefined)
      }))
  })

/** Returns the outcome of an execution, if a run at this node ends it soon, and as its next event. Otherwise the caller must poll. */
export const awaitEndHere = (target: Target, lastEvent: number): Effect.Effect<Outcome | undefined> =>
  Microtask.callback((resume) => {
    const { id, node: { env: { tasks }, hosting }, partition } = target
    const epoch = hosting.partitions.get(partition)?.epoch
    if (epoch?.status !== "serving" || stateHere(target)?.event !== lastEvent) return resume(Effect.succeed(undefined))
    const answer: Listener = (outcome) => {
      stop()
      resume(Effect.succeed(outcome))
    }
    const remove = listen(epoch, id, answer)
    const timer = tasks.run(Durations.sleep(maxWaitMillis), (exit) => exit._tag === "Success" && answer())
    const stop = (): void => {
      remove()
      if (timer !== undefined) interrupt(timer)
    }
    return Effect.sync(stop)
  })

/**
 * Waits for events in a mode without routine polls, because an open poll keeps its node ticking. `change` ends when the actor
 * has published since this call, or has left the node. Returns undefined if the caller must poll.
 */
export const listenHere = ({ id, node, node: { env: { tasks } }, partition }: Target) => {
  const epoch = tasks.mode.interval(maxWaitMillis) === Infinity
    ? node.hosting.partitions.get(partition)?.epoch
    : undefined
  if (epoch?.isOpen !== true) return undefined
  const latch = new Microtask.Latch()
  const open = (): void => latch.openUnsafe()
  return { change: latch.await, stop: listen(epoch, id, () => epoch.isOpen ? tasks.soon(open) : open()) }
}
