/**
 * Refuses an `Activity.idempotencyKey` that other work of the execution already has. Effect derives the key from its argument, and
 * not from the activity. The payments `pay ann` and `pay bob` could thus share a key, and their provider would ignore the second.
 */
import * as Fiber from "effect/Fiber"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { roundsAround } from "../../../actors/internal/step/Rounds.js"
import { entryOf, queuePrefix, quote } from "../execution/data.js"
import { BlockingDefect } from "./phases.js"
import { type Run, type Running, sceneOf } from "./Run.js"

const remedy =
  "If that is other work, pass another name to Activity.idempotencyKey, such as one with the element of the loop. " +
  "To share the key, derive it once and pass it on, or resume with force"

export class DerivedKeys {
  /** Each replay derives the body's keys again, so the history has only those of activities. */
  private readonly ofBody = new Set<string>()
  private readonly ofAttempts = new WeakMap<Running, Set<string>>()

  constructor(private readonly run: Run) {}

  /** `text` is what Effect hashes: the execution id of the use, a hyphen, and the argument. */
  readonly onDerived = (text: string): void => {
    const { run, run: { history, setup: { instance, link }, uses } } = this
    const argument = text.slice(text.indexOf("-", instance.executionId.length) + 1)
    // Effect derives the id of a queue item in this way, and a second use of one gets the first result
    if (argument.startsWith(queuePrefix) || !history.hasPresentRules) return

    const fiber = Fiber.getCurrent()! // a fiber derives the key
    const within = sceneOf(fiber)?.within
    const refuse = (cause: string): void => {
      if (!run.refusesDoubtsIn(within)) return
      throw new BlockingDefect(`${cause} the idempotency key ${quote(argument)}. ${remedy}`)
    }
    const own = within === undefined ? this.ofBody : this.ofAttempts.getOrInsertComputed(within, () => new Set())
    const isRetry = roundsAround(uses.rounds.of(fiber)).some(({ follows }) => follows === "failure")
    if (own.has(text) && !isRetry) {
      const place = within === undefined ? "the body or its compensations" : `the activity ${quote(within.name)}`
      refuse(`two places or rounds of ${place} derive`)
    }
    own.add(text)

    const hash = hashed(text)
    const owner = history.keyOwners.get(hash)
    if (within === undefined) {
      // the body may take over the key of an activity in a later release, but a compensation gets it from its step
      if (owner !== undefined && run.isEnding) {
        refuse(`the activity ${quote(owner.name)} and a compensation both derive`)
      }
      return
    }
    if (owner?.name === within.name) return this.assertNotUndone(within, owner.attempt, argument)
    if (owner !== undefined) return refuse(`the activities ${quote(owner.name)} and ${quote(within.name)} both derive`)
    if (this.ofBody.has(text)) return refuse(`the body and the activity ${quote(within.name)} both derive`)
    history.keyOwners.set(hash, { name: within.name, attempt: within.attempt })
    link.defer(entryOf("key", { name: hash, number: within.attempt, value: within.name }))
  }

  /** Throws if a retry gets the key of an attempt that has succeeded, and that an error handler may have undone since. */
  private assertNotUndone(within: Running, firstAttempt: number, argument: string): void {
    const { name, use } = within
    const undoer = firstAttempt <= (use.success?.number ?? -1) ? this.run.uses.undoerOf(use) : undefined
    if (undoer === undefined || !this.run.refusesDoubtsIn(within)) return
    throw new BlockingDefect(
      `the activity ${quote(name)} has succeeded, and its retry derives the same idempotency key ${quote(argument)}. ` +
        `The activity ${
          quote(undoer)
        } has run after the failure. If that has undone it, retry with Activity.retry, and ` +
        "pass { includeAttempt: true } to Activity.idempotencyKey in both. Otherwise resume with force, and move the " +
        "error handler out of the retry"
    )
  }
}
