/**
 * Refuses an `Activity.idempotencyKey` that other work of the execution already has. Effect derives the key from its argument, and
 * not from the activity. The payments `pay ann` and `pay bob` could thus share a key, and their provider would ignore the second.
 *
 * A compensation that passes the argument of its step gets the key of that step, by which it can name what it undoes. A further
 * use of the same activity is new work, and each compensation has its other keys to itself.
 */
import * as Fiber from "effect/Fiber"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { roundsAround } from "../../../actors/internal/step/Rounds.js"
import { entryOf, executionIdOfUse, queuePrefix, quote } from "../execution/data.js"
import type { Compensations } from "./Compensations.js"
import { BlockingDefect } from "./phases.js"
import { type Run, type Running, sceneOf } from "./Run.js"

const remedy =
  "If that is other work, pass another name to Activity.idempotencyKey, such as one with the element of the loop. " +
  "To share the key, derive it once and pass it on, or resume with force"

export class DerivedKeys {
  /** Each replay derives the body's keys again, so the history has only those of activities. Those of compensations map to true. */
  private readonly ofBody = new Map<string, boolean>()
  private readonly ofAttempts = new WeakMap<Running, Map<string, boolean>>()

  constructor(private readonly run: Run, private readonly compensations: Compensations) {}

  /** `text` is what Effect hashes: the execution id of the use, a hyphen, and the argument. Returns a text to hash instead. */
  onDerived(text: string): string | undefined {
    const { run, run: { history, isEnding, setup: { instance, link }, uses } } = this
    const argument = text.slice(text.indexOf("-", instance.executionId.length) + 1)
    // Effect derives the id of a queue item in this way, and a second use of one gets the first result
    if (argument.startsWith(queuePrefix) || !history.hasPresentRules) return undefined
    const fiber = Fiber.getCurrent()! // a fiber derives the key
    const within = sceneOf(fiber)?.within
    run.assertOwnName(within?.use, within)
    const ofStep = isEnding ? this.textOfStep(argument, within?.use.plain) : undefined
    if (ofStep !== undefined) return ofStep

    const hash = hashed(text)
    const owner = history.keyOwners.get(hash)?.name
    const isOfCompensation = isEnding && within === undefined && owner === undefined && !history.hasGuessedRetries
    const ownText = isOfCompensation ? `${text} ${this.compensations.label}` : text
    const refuse = (cause: string): undefined => {
      if (!run.refusesDoubtsIn(within)) return
      throw new BlockingDefect(`${cause} the idempotency key ${quote(argument)}. ${remedy}`)
    }
    const own = within === undefined ? this.ofBody : this.ofAttempts.getOrInsertComputed(within, () => new Map())
    const isRetry = roundsAround(uses.rounds.of(fiber)).some(({ follows }) => follows === "failure")
    if (own.has(ownText) && !isRetry) {
      const place = within === undefined ? "the body or its compensations" : `the activity ${quote(within.name)}`
      refuse(`two places or rounds of ${place} derive`)
    }
    own.getOrInsert(ownText, isEnding)

    if (isOfCompensation) return ownText
    if (within === undefined) {
      // the body may take over the key of an activity in a later release
      return owner !== undefined && isEnding
        ? refuse(`the activity ${quote(owner)} and a compensation both derive`)
        : undefined
    }
    if (owner === within.name) return undefined
    if (owner !== undefined) return refuse(`the activities ${quote(owner)} and ${quote(within.name)} both derive`)
    if (this.ofBody.has(text)) return refuse(`the body and the activity ${quote(within.name)} both derive`)
    history.keyOwners.set(hash, { name: within.name, isFinal: isEnding })
    link.defer(entryOf("key", { name: hash, number: within.attempt, value: within.name }))
    return undefined
  }

  /**
   * Returns the text of the key that the compensated activity has derived from this argument. A step may have several parts, so
   * the key of other work of the body counts too, if it is the only one. `asker` is the name of the activity that derives it.
   */
  private textOfStep(argument: string, asker: string | undefined): string | undefined {
    const { compensations: { step }, run, run: { history: { ending, keyOwners }, setup: { instance } } } = this
    if (ending === undefined) return undefined
    const ownerAt = (id: string) => keyOwners.get(hashed(`${id}-${argument}`))
    if (step !== undefined && ownerAt(run.idOf(step))?.name === step.name) {
      return step.plain === asker ? undefined : `${run.idOf(step)}-${argument}`
    }
    if (asker !== undefined && ownerAt(instance.executionId)?.name === asker) return undefined

    const first = `${instance.executionId}-${argument}`
    const isFinal = ownerAt(instance.executionId)?.isFinal ?? this.ofBody.get(first)
    const hasSecond = ownerAt(executionIdOfUse(instance.executionId, 2, 0))?.isFinal === false
    return isFinal === false && !hasSecond ? first : undefined
  }
}
