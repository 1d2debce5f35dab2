/**
 * Follows the actors that `authorize` has read for the open streams.
 *
 * A premise says that one question to one actor has one answer. All streams whose check has got that answer share it. After a
 * change of the actor the gateway asks once more, and only another answer makes those streams run `authorize` again.
 */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import { handlerWrites, type OnRead, type Read, Witness } from "../../../actors/internal/calls/Witness.js"
import { Refused } from "../../../actors/internal/errors.js"
import type { Revision } from "../../../actors/internal/rows/records.js"
import { actorKey, hashed } from "../../../actors/internal/rows/rowKeys.js"
import type { Tasks } from "../../../actors/internal/runtime/Tasks.js"
import type { Feeds, Hold } from "../feeds/Feeds.js"
import type { Source } from "../feeds/types.js"
import { type Doubt, raise } from "./Doubts.js"
import type { Failure } from "./types.js"

/** A stream with something to send verifies its premises at once. For idle streams, the changes of this time share a read. */
const idleMillis = 100

interface Answered {
  readonly read: Read
  readonly answer: string
  /** That of the actor's feed before the read. It is undefined if the gateway did not follow the actor. */
  readonly revision: Revision | undefined
}

class Premise {
  /** Those of the streams that rest on it. */
  readonly doubts = new Set<Doubt>()
  readonly read: Read
  private readonly answer: string
  private revision: Revision | undefined
  private isBroken = false
  private readonly fiber: AnyFiber | undefined

  constructor(
    private readonly premises: Premises,
    private readonly key: string,
    private readonly hold: Hold,
    answered: Answered
  ) {
    this.read = answered.read
    this.answer = answered.answer
    this.revision = answered.revision
    this.fiber = premises.tasks.run(this.follow())
  }

  /** True if it has held at the latest revision that the gateway knows. */
  get isCurrent(): boolean {
    const { problem, revision } = this.hold.feed
    return !this.isBroken && problem === undefined && revision !== undefined && revision === this.revision
  }

  /** Returns whether a read that begins after now has the same answer. A read that fails breaks the premise. */
  verify(): Effect.Effect<boolean> {
    const { hold: { feed }, premises, read } = this
    if (this.isBroken) return Effect.succeed(false)
    return Effect.match(feed.answerTo(read.question, premises.repeat(read)), {
      onSuccess: ({ answer, revision }) => {
        if (answer === this.answer) this.revision = revision
        else this.break()
        return !this.isBroken
      },
      onFailure: () => {
        this.break()
        return false
      }
    })
  }

  leave(doubt: Doubt): void {
    this.doubts.delete(doubt)
    if (this.doubts.size > 0) return
    this.break()
    if (this.fiber !== undefined) interrupt(this.fiber)
    this.hold.release()
  }

  private follow(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      while (!this.isBroken) {
        yield* Effect.ignore(this.hold.feed.changeOf(this.revision))
        yield* Durations.sleep(idleMillis)
        if (!this.isCurrent) yield* this.verify()
      }
    })
  }

  private break(): void {
    if (this.isBroken) return
    this.isBroken = true
    this.premises.all.delete(this.key)
    for (const doubt of this.doubts) raise(doubt)
  }
}

/** The premises of the latest check of one stream. */
export class Grounds {
  private held: ReadonlyArray<Premise> = []
  private isClosed = false

  constructor(private readonly premises: Premises, private readonly doubt: Doubt, private readonly source: Source) {}

  get areCurrent(): boolean {
    return this.held.every((premise) => premise.isCurrent)
  }

  /** Runs a check. If it succeeds, the stream rests on what it has read. */
  record<A>(check: (witness: OnRead) => Effect.Effect<A, Failure>): Effect.Effect<A, Failure> {
    return Effect.suspend(() => {
      const answers: Array<Answered> = []
      const verdict = check((read) => {
        const revision = this.premises.feeds.revisionOf(read.target.key)
        return (answer) => answers.push({ read, answer: hashed(answer), revision })
      })
      return Effect.tap(verdict, () => this.restOn(answers))
    })
  }

  /**
   * Calls the stream into doubt unless its premises hold. An update that `isAheadOfFeed` can show a change that the feed of
   * its actor has not reported yet.
   */
  verify(isAheadOfFeed: boolean): Effect.Effect<void> {
    const { doubt, doubt: { count }, source } = this
    const isOwn = ({ read }: Premise) => read.target.key === actorKey(source.type.name, source.id)
    const unsure = this.held.filter((premise) => !premise.isCurrent || isAheadOfFeed && isOwn(premise))
    if (unsure.length === 0) return Effect.void
    return Effect.map(Effect.forEach(unsure, (premise) => premise.verify(), { concurrency: 8 }), (results) => {
      if (results.includes(false) && doubt.count === count) raise(doubt)
    })
  }

  close(): void {
    this.isClosed = true
    this.replace([])
  }

  private restOn(answers: ReadonlyArray<Answered>): Effect.Effect<void, Failure> {
    const found = this.isClosed ? [] : answers.flatMap((answered) => this.premises.find(answered) ?? [])
    this.replace(found.filter((one) => one instanceof Premise))
    const refusal = found.find((one) => one instanceof Refused)
    return refusal === undefined
      ? Effect.void
      : Effect.fail({ _tag: "Refused", reason: refusal.reason, detail: "access cannot be followed now" })
  }

  private replace(premises: ReadonlyArray<Premise>): void {
    const former = this.held
    this.held = [...new Set(premises)]
    for (const premise of this.held) premise.doubts.add(this.doubt)
    for (const premise of former) if (!premises.includes(premise)) premise.leave(this.doubt)
  }
}

export class Premises {
  /** Those that hold. The limit of the feeds and the quotas for streams bound them. */
  readonly all = new Map<string, Premise>()
  /** The requests whose handlers write, each with the name of its type. */
  private readonly unrepeatable = new Set<string>()

  constructor(
    readonly tasks: Tasks,
    readonly feeds: Feeds,
    private readonly sourceOf: (target: Read["target"]) => Source
  ) {}

  open(doubt: Doubt, source: Source): Effect.Effect<Grounds, never, Scope> {
    return Effect.acquireRelease(
      Effect.sync(() => new Grounds(this, doubt, source)),
      (grounds) => Effect.sync(() => grounds.close())
    )
  }

  /** Returns undefined for a read that cannot be repeated. */
  find(answered: Answered): Premise | Refused | undefined {
    const { answer, read } = answered
    if (this.unrepeatable.has(nameOf(read))) return undefined
    const key = JSON.stringify([read.target.key, read.question, answer])
    const known = this.all.get(key)
    if (known !== undefined) return known

    const hold = this.feeds.hold(this.sourceOf(read.target))
    if (hold instanceof Refused) return hold
    const premise = new Premise(this, key, hold, answered)
    this.all.set(key, premise)
    return premise
  }

  /** Returns the present answer to a read, or undefined if it gets none. */
  repeat(read: Read): Effect.Effect<string | undefined> {
    return Effect.suspend(() => {
      let answer: string | undefined
      const witness = () => (text: string) => {
        answer = text
      }
      return Effect.map(Effect.exit(Effect.provideService(read.again, Witness, witness)), () => {
        if (answer === handlerWrites) this.giveUp(nameOf(read))
        return answer && hashed(answer)
      })
    })
  }

  private giveUp(name: string): void {
    this.unrepeatable.add(name)
    this.tasks.warn(
      `authorize asks ${name}`,
      `authorize asks ${name}, whose handler writes, so the gateway cannot repeat it to notice a change of rights. ` +
        "Ask for the rights with a request that only reads, or call ActorGateway.recheck after each change"
    )
  }
}

const nameOf = ({ tag, target }: Read): string => `${tag} of ${target.type.name}`
