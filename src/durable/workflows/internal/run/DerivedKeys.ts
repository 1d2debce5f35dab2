/**
 * Refuses an `Activity.idempotencyKey` that other work of the execution already has. Effect derives the key from its argument, and
 * not from the activity. The payments `pay ann` and `pay bob` could thus share a key, and their provider would ignore the second.
 */
import * as Fibers from "../../../../edition/Fibers.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { roundsAround } from "../../../actors/internal/step/Rounds.js"
import { entryOf, quote } from "../execution/data.js"
import { BlockingDefect } from "./phases.js"
import { type Run, sceneOf } from "./Run.js"

const remedy =
  "If that is other work, pass another name to Activity.idempotencyKey, such as one with the element of the loop. " +
  "To share the key, derive it once in the body, and keep it in a variable, or resume with force"

export class DerivedKeys {
  /** Each replay derives the body's keys again, so the history has only those of activities. */
  private readonly ofBody = new Set<string>()

  constructor(private readonly run: Run) {}

  /** `text` is what Effect hashes: the execution id of the use, and the argument. */
  readonly onDerived = (text: string): void => {
    if (!this.run.refusesDoubts) return
    const fiber = Fibers.current()! // a fiber derives the key
    const activity = sceneOf(fiber)?.within?.name
    if (activity !== undefined) return this.claim(text, activity)

    const isRetry = roundsAround(this.run.uses.rounds.of(fiber)).some(({ follows }) => follows === "failure")
    if (this.ofBody.has(text) && !isRetry) {
      throw new BlockingDefect(`the body derives ${this.describe(text)} a second time. ${remedy}`)
    }
    this.ofBody.add(text)
  }

  /** An activity may take over the key of one that has failed, as a fallback does. */
  private claim(text: string, activity: string): void {
    const { history: { keyOwners }, setup: { link }, uses } = this.run
    const hash = hashed(text)
    const owner = keyOwners.get(hash)
    if (owner === activity) return
    if (owner !== undefined && !uses.hasFailed(owner)) {
      const both = `the activities ${quote(owner)} and ${quote(activity)}`
      throw new BlockingDefect(`${both} both derive ${this.describe(text)}. ${remedy}`)
    }
    keyOwners.set(hash, activity)
    link.defer(entryOf("key", { name: hash, value: activity }))
  }

  private describe(text: string): string {
    const afterId = text.slice(this.run.setup.instance.executionId.length)
    return `the idempotency key ${quote(afterId.slice(afterId.indexOf("-") + 1))}`
  }
}
