/** The handlers of repairs. Each applies only to the history that the operator has seen, so a repetition changes nothing. */
import * as Effect from "effect/Effect"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { defectExit } from "../exits.js"
import { hasEnded, keys } from "./data.js"
import { type Amend, type Dismiss, Execution, Fire, Join } from "./declaration.js"
import { attentionJob, type Step, timerName } from "./Step.js"

const isSeen = ({ state }: Step, { length, startedAt }: Pick<Dismiss, "length" | "startedAt">): boolean =>
  state.length === length && state.startedAt === startedAt

const endAttention = (step: Step): void => {
  if (step.state.needsAttention === true) step.self.cancelJob(attentionJob)
  step.set({ needsAttention: undefined })
}

export const dismiss = (step: Step, message: Dismiss): boolean => {
  if (!isSeen(step, message) || step.state.needsAttention !== true) return false
  endAttention(step)
  step.expireAfter(step.circumstances.settings.retention)
  return true
}

export const amend = Effect.fnUntraced(function*(step: Step, message: Amend) {
  const { circumstances: { now }, self, self: { collections: { children, history, settled, timers } }, state } = step
  if (!isSeen(step, message) || (state.needsAttention === true) !== message.needsAttention) return false
  // a timer that has still to be cancelled would fire into the new history
  if (hasEnded(state.status) ? (yield* timers.size) > 0 : state.status !== "blocked") return false
  for (const { entry, position } of message.replaced) history.set(position, entry)
  for (const key of message.unsettled) settled.remove(hashed(key))
  for (const { dueAt, name } of message.timers) {
    timers.set(hashed(name), true)
    self.remind(timerName(hashed(name)), { after: Math.max(0, dueAt - now) }, new Fire({ name }))
  }
  for (const child of message.children) {
    children.set(hashed(child.id), child)
    self.send(Execution, child.id, new Join({ parent: self.id }))
  }
  step.set({ bytes: state.bytes - message.freedBytes, endedAt: 0 })
  for (const entry of message.added) {
    if (entry.kind === "signal") step.settle(keys.deferred(entry.name), entry)
    else step.append(entry)
  }
  endAttention(step)
  self.cancel("expire")
  step.startJob()
  return true
})

export const join = (step: Step, { parent, via }: Join): Effect.Effect<void> => {
  const { self } = step
  step.noteOtherId(via)
  if (step.isOpen || step.isOver) return step.link(parent)
  const exit = defectExit(`the execution ${self.id} no longer exists: its retention has ended, or it was purged`)
  return Effect.sync(() => step.sendExit(parent, exit))
}
