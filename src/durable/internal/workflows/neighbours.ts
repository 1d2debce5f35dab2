/**
 * Waits for the events of an execution on a TestClock. An open poll keeps its node ticking ten times in each second, so a wait
 * of 30 days would take hours of real time. If the execution is at the same node, its steps notify the caller instead.
 */
import * as Effect from "effect/Effect"
import type { Target } from "../calls/calls.js"
import type { Environment } from "../partition/Environment.js"
import { cached } from "../schemas/manifests.js"

/** By node, and by the id of the actor. */
const listeners = new WeakMap<Environment["tasks"], Map<string, Set<() => void>>>()

/** Call it in a step that publishes. A question that follows is answered after the commit of that step. */
export const notifyNeighbours = ({ tasks }: Environment, actorId: string): void =>
  listeners.get(tasks)?.get(actorId)?.forEach((notify) => notify())

/** `change` ends when the actor has published since this call, or has left the node. Returns undefined if the caller must poll. */
export const listenHere = ({ id, node, node: { env: { tasks } }, partition }: Target) => {
  const epoch = tasks.isOnTestClock ? node.hosting.partitions.get(partition)?.epoch : undefined
  if (epoch?.isOpen !== true) return undefined
  const ofNode = listeners.get(tasks) ?? new Map<string, Set<() => void>>()
  const [all, latch] = [cached(ofNode, id, () => new Set()), Effect.unsafeMakeLatch()]
  const notify = (): void => tasks.soon(() => latch.unsafeOpen())
  const onClose = (): void => latch.unsafeOpen()
  listeners.set(tasks, ofNode)
  all.add(notify)
  epoch.onClose.add(onClose)
  const stop = (): void => {
    epoch.onClose.delete(onClose)
    all.delete(notify)
    if (all.size === 0) ofNode.delete(id)
  }
  return { change: latch.await, stop }
}
