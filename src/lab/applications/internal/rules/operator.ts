/** The moves of an operator, who retries a dead letter at any time, or never. */
import { show } from "../../../story/text.js"
import { type Cells, keyOf } from "./cells.js"
import { setLetters } from "./deadLetters.js"
import type { Move } from "./Move.js"
import { beginStep, requireIdle } from "./steps.js"
import { messageOf, queueOf, setQueue, stallOf } from "./tasks.js"

export const resend = (move: Move, _: string, { actor, all }: Cells["letters"]): void => {
  const { forceResends } = move.application
  if (move.get("count", "resends") === undefined || stallOf(move, actor) !== undefined) return move.end("impossible")
  if (move.get("lock", keyOf(actor)) !== undefined) return move.end("impossible")
  const [index, { identity, ...letter }] = move.choose(
    [...all.entries()].filter(([, { isResent }]) => isResent !== true)
  )
  const { isJob, isResult, jobMark, jobName, message, reminder, sender } = letter
  // nothing passes such a retry, and a withdrawal makes it void. So only the moment of its step matters
  const isAtOnce = (sender ?? reminder ?? jobMark) !== undefined
  move.isOptional = true
  if (isAtOnce) requireIdle(move, actor)
  move.spend("resends")
  const rest = sender === undefined ? all.toSpliced(index, 1) : all.with(index, { ...all[index]!, isResent: true })
  setLetters(move, actor, move.get("count", "resends") === undefined ? [] : rest)
  const what = `the dead letter ${show(messageOf(move, actor, message))} of ${keyOf(actor)}`
  move.note("dead letter", "an operator", `retries ${what}${forceResends ? " with force" : ""}`)
  if (isJob === true) {
    const name = `job ${keyOf(actor)} ${jobName === undefined ? message[0] : `:${jobName}`}`
    const task = move.add("task", name, { input: { _tag: "Job", actor, job: message }, identity })
    return void move.events.push({ _tag: "Resend", actor, letter, task })
  }
  move.events.push({ _tag: "Resend", actor, letter })
  const [from, send] = [sender ?? actor, { message, isResult, letter }]
  const queue = queueOf(move, from, actor)
  setQueue(move, from, actor, isAtOnce ? [{ ...send, identity }, ...queue] : [...queue, { ...send, identity }])
  if (isAtOnce) beginStep(move, actor, { _tag: "Send", from, send }, identity)
}
