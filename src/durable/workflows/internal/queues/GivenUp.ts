/**
 * The items that a queue has given up. Each has a row in `failed` until its retention ends. If no execution gets its failure, it also
 * has a dead letter, through which operators count, list, retry and discard it. Its message is `RetryItem`. The retention
 * does not end while that dead letter is there.
 *
 * Synod 0.6.0 and 0.7.0 wrote no dead letters. The state counts the rows of `failed`, which they did not, so another size shows
 * that a queue has such rows. A review then goes through the rows, and adds the missing ones.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { removal } from "../../../actors/internal/partition/Epoch.js"
import { addDeadLetter } from "../../../actors/internal/step/deadLetters.js"
import { draftOf } from "../../../actors/internal/step/self.js"
import { queuePrefix } from "../execution/data.js"
import { maxValueBytesOf } from "../settings.js"
import { Due, type Failure, RetryItem, type Self, type State } from "./declaration.js"

/** Begins the key of the `Due` that continues a review. The key of the last reviewed row follows. No item has such a key. */
export const reviewPrefix = "review "

/** A row can have 1 MiB, and a range 16. */
const reviewedAtOnce = 8

export class GivenUp {
  constructor(private readonly self: Self, private readonly step: { state: State }) {}

  add(key: string, failure: Failure, needsLetter: boolean): void {
    this.self.collections.failed.set(key, needsLetter ? this.withLetter(key, failure) : failure)
    this.setSize((this.step.state.failed ?? 0) + 1)
  }

  /** Removes the row of an item, and its dead letter if that is still there. */
  remove(key: string): Effect.Effect<void> {
    const { failed } = this.self.collections
    return Effect.map(failed.get(key), (found) => {
      if (Option.isNone(found)) return
      const { letter } = found.value
      if (letter !== undefined) draftOf(this.self).rows.push(removal("dead_letters", letter))
      failed.remove(key)
      this.setSize((this.step.state.failed ?? 0) - 1)
    })
  }

  /** Returns whether an item has a dead letter, or has still to get one from a review. */
  awaitsOperator(key: string): Effect.Effect<boolean> {
    const { env, partition } = draftOf(this.self).actor.epoch
    return Effect.flatMap(this.self.collections.failed.get(key), (found) => {
      const reads = env.tasks.mode.outside(env.reads)
      if (Option.isNone(found) || reads === undefined) return Effect.succeed(false)
      const { letter } = found.value
      if (letter === undefined) return Effect.succeed(!this.self.id.startsWith(queuePrefix))
      const read = reads.patient.get([{ table: "dead_letters", partition, key: letter }])
      return Effect.map(Effect.orDie(read), ([row]) => row !== undefined) // a patient read does not fail
    })
  }

  /** Call it first in each step. An item of `DurableQueue` has told its execution, so those queues need no review. */
  noticeEarlierHosts(): Effect.Effect<void> {
    return Effect.map(this.self.collections.failed.size, (size) => {
      if (size === (this.step.state.failed ?? 0)) return
      this.setSize(size)
      if (!this.self.id.startsWith(queuePrefix)) this.reviewAfter("")
    })
  }

  /** Adds the missing dead letters of the next rows, as many as fit into a step. */
  review(after: string): Effect.Effect<void> {
    const { failed } = this.self.collections
    return Effect.map(failed.range({ after, limit: reviewedAtOnce }), (rows) => {
      let room = maxValueBytesOf(draftOf(this.self).actor.epoch.env) / 4
      for (const [key, failure] of rows) {
        if (failure.letter !== undefined) continue
        failed.set(key, this.withLetter(key, failure))
        room -= failure.element.length + failure.cause.length
        if (room < 0) return this.reviewAfter(key)
      }
      if (rows.length === reviewedAtOnce) this.reviewAfter(rows.at(-1)![0])
    })
  }

  private reviewAfter(key: string): void {
    this.self.remind(reviewPrefix, { after: 0 }, new Due({ key: reviewPrefix + key }))
  }

  private setSize(size: number): void {
    this.step.state = { ...this.step.state, failed: size === 0 ? undefined : size }
  }

  /** Stores a dead letter. Its cause names the queue, so that `status` counts each queue apart. */
  private withLetter(key: string, failure: Failure): Failure {
    const { self } = this
    const cause = `the queue ${JSON.stringify(self.id)} gave an item up: ${failure.cause}`
    const letter = addDeadLetter(self, new RetryItem({ key, id: failure.id, element: failure.element }), cause)
    return { ...failure, letter }
  }
}
