/**
 * Decides whether a release may host the actors of a type. Stored values bind it, and so do the messages that running
 * hosts can send (`Senders`). It reads the values only if its Schemas may refuse one that the hosts before it accept, so a usual
 * start reads no actor and no row.
 *
 * | a release that | is refused if |
 * |---|---|
 * | has started last, and alone | never |
 * | is new | it cannot read a state, a row, a stored message or a waiting task that a running host or the last one can |
 * | is new | it lacks a field or a collection that a stored value or a running host has, and does not declare that |
 * | is new | it uses the name of a removed field or collection again, and a former value is still stored |
 * | brings a migration | actors have been converted by another migration to its version, which was taken back |
 * | has a new type | the name differs only in capitals or blanks from that of stored actors which the release lacks |
 * | has a new type | it has just dropped a type with stored actors, and the new one reads their states or shares a message |
 * | has a new type | an earlier release has dropped such a type, and the new one does both |
 * | has moved a class between `jobs` and `messages` | such a job or message is stored |
 * | has served before, or brings a migration | it cannot read most states of a type, or most rows of a collection |
 * | follows a rollback again | it cannot read a message that an earlier release has stored |
 * | has a line of `renamed` whose former name is in use again | a stored value or a running host has that other field |
 * | has keys of another type in a collection | a row or a running host has the former ones |
 * | has dropped a line of `renamed`, or replaced it by one of `removed` | a stored value needs it |
 */
import * as Effect from "effect/Effect"
import type { Write } from "../../../../protocols/durable-actors/Rows.js"
import type { Environment } from "../partition/Environment.js"
import type { Manifest } from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import { rowOfRank, rowOfReturn, type Start } from "../schemas/Formats.js"
import { type Chain, nameOf, statePartsOf } from "../schemas/manifests.js"
import type { Release } from "../schemas/Releases.js"
import { hasSameJobs, type Variant } from "../schemas/roles.js"
import type { ActorStoreError } from "../stores/types.js"
import { admitNewType } from "./absentTypes.js"
import * as messages from "./messageChecks.js"
import * as fields from "./nameChecks.js"
import type { Candidate, Failure } from "./refusals.js"
import { Senders } from "./Senders.js"
import { isSame, rowsOfServed, rowsOfStart } from "./starts.js"
import * as states from "./stateChecks.js"

/** Two releases in conflict never have the same text, so it can decide between them. */
const orderOf = ({ formats, jobs }: Variant): string => `${formats[0]} ${jobs?.join()}`

/** A host that the store no longer lists may have one of this many latest releases. */
const recentStarts = 8

export class Admission {
  private readonly senders: Senders
  /** The starts that were recorded before this one looked at the running hosts. */
  private starts: ReadonlyArray<Start> = []
  /** Whether no host has run these Schemas yet. `run` finds that out. */
  isNew = false
  /** The checks of the stored messages that `run` has made. */
  readonly messageChecks: Array<Effect.Effect<void, Failure>> = []
  /** The rows that complete the record of this start once its opponents are barred. */
  completion: ReadonlyArray<Write<Uint8Array>> = []

  constructor(private readonly env: Environment, private readonly type: ActorType) {
    this.senders = new Senders(env, type)
  }

  /** The releases of the hosts that have a row, and of the last one to start, which may have none yet. */
  private suspects(running: ReadonlyArray<Release>): ReadonlyArray<Variant> {
    return [...running.map((release) => release.get(this.type.name)), this.starts.at(-1)]
      .filter((one) => one !== undefined)
  }

  /** Call it before `run`, which then finds all messages of the hosts that have gone in the store. */
  admitSenders(running: ReadonlyArray<Release>): Effect.Effect<void, Failure> {
    return Effect.flatMap(this.env.formats.starts(this.type.name), (starts) => {
      this.starts = starts
      return this.senders.assertAbsent(this.suspects(running))
    })
  }

  /**
   * Fails if a release in conflict has started during this admission. Each start is recorded before it looks for others here, so
   * of two that overlap at least one sees the other. If both do, the one whose format sorts first gives way at once, and the other
   * waits to see that. A restart of the last release records nothing, so the members are watched again too.
   */
  confirm(running: ReadonlyArray<Release>): Effect.Effect<void, Failure> {
    const { env: { formats }, senders, type } = this
    return Effect.gen({ self: this }, function*() {
      const isKnown = (start: Start) =>
        this.starts.some((one) =>
          one.number === start.number && one.formats.join() === start.formats.join() && hasSameJobs(one, start)
        )
      const rivals = (yield* formats.starts(type.name))
        .filter((one) => one.number > 0 && !isKnown(one) && !senders.isOwn(one))
      const own = orderOf({ formats: [type.format], jobs: type.jobs })
      for (const rival of rivals.filter((one) => own < orderOf(one))) {
        const { reasons } = yield* senders.conflictWith(rival)
        if (reasons.length > 0) return yield* senders.refusal("Another release starts at the same time.", reasons)
      }
      // a rival may watch the members itself before it appears among them
      yield* senders.assertAbsent([...this.suspects(running), ...rivals], rivals.length > 0 ? 3 : 1)
    })
  }

  /** Returns the releases whose hosts must not continue beside this one, the likeliest first. The list is final after `confirm`. */
  opponents(listed: ReadonlyArray<Release>): Effect.Effect<ReadonlyArray<Variant>, ActorStoreError> {
    const { env: { formats, store }, senders, type } = this
    return Effect.gen({ self: this }, function*() {
      // the first host of this release has dealt with them, and this one has not waited to see whether they are silent
      if (store.isExclusive === true || senders.hasMetOwn) return []
      const starts = (yield* formats.starts(type.name)).filter(({ number }) => number > 0)
      const found: Array<Variant> = []
      for (const other of [...this.suspects(listed), ...starts.slice(-recentStarts).toReversed()]) {
        if ((yield* senders.conflictWith(other)).isMutual) found.push(other)
      }
      return found
    })
  }

  /** The rows that take the record of this start back, so that the next admission does not take it for the last one. */
  get withdrawal(): ReadonlyArray<Write<Uint8Array>> {
    const earlier = this.starts.find((one) => this.type.hasChain(one.formats))
    return rowsOfServed(this.type, earlier ?? { number: 0, isAlone: false, jobs: undefined })
  }

  /**
   * Returns the row that records a return of Schemas which have a removed field. They may belong to a later release that reuses
   * the name, and their values look like those from before the removal. While hosts have them, the deploy only continues.
   */
  private noteReturn(running: ReadonlyArray<Release>, ranks: ReadonlyMap<string, number>) {
    const { env: { formats }, type, type: { format, name } } = this
    const highest = Math.max(...ranks.values())
    if ((ranks.get(format) ?? highest) === highest || running.some((one) => one.get(name)?.formats[0] === format)) {
      return Effect.succeed([])
    }
    return Effect.map(
      formats.history(type),
      (history) => history.undoesRemoval(format) ? [rowOfReturn(name, format, highest)] : []
    )
  }

  /** Returns the rows that record the release. */
  run(running: ReadonlyArray<Release>): Effect.Effect<ReadonlyArray<Write<Uint8Array>>, Failure> {
    const { env, env: { formats }, type } = this
    const repeatable = (check: () => Effect.Effect<void, Failure>) => {
      this.messageChecks.push(Effect.suspend(check))
      return check()
    }
    return Effect.gen({ self: this }, function*() {
      const starts = yield* formats.starts(type.name)
      const last = starts.at(-1)
      const isAlone = running.every((release) => isSame(type, release.get(type.name)))
      if (last?.isAlone === true && isAlone && isSame(type, last)) {
        return last.jobs === undefined ? rowsOfServed(type, { ...last, jobs: type.jobs }) : []
      }
      const ranks = yield* formats.ranks(type.name)
      if (ranks.size === 0) yield* admitNewType(this.env, type)
      const names = [...ranks].sort(([, a], [, b]) => a - b).map(([name]) => name)
      const manifestsOf = (all: ReadonlyArray<string>) => Effect.forEach(all, (name) => formats.manifestOf(name))
      const stored = yield* manifestsOf(names.filter((name) => name !== type.format))
      // a start that was withdrawn has the number 0, and a store may have the rank of a format without its start
      const hasServed = starts.some((one) => one.number > 0 && type.hasChain(one.formats)) ||
        (ranks.has(type.format) && !starts.some((one) => one.formats[0] === type.format))

      const others: Array<Chain> = [yield* manifestsOf(last?.formats ?? names.slice(-1))]
      for (const release of running) others.push(release.get(type.name)?.chain ?? [])
      const candidate: Candidate = { env, type, others, running: others.slice(1), formats: stored }
      const parts = statePartsOf(type.manifest).toReversed() // the state comes first
      if (!hasServed) {
        for (const part of parts) yield* states.admitNew(candidate, part)
        yield* repeatable(() => messages.admitMessages(candidate))
        for (const part of parts) yield* fields.admitReuse(candidate, part)
      } else if (!running.some((release) => type.hasChain(release.get(type.name)?.formats ?? []))) {
        // after a rollback, earlier releases have stored further messages, which this one would make dead letters
        const isEarlier = ([other]: Chain) => other !== undefined && ranks.get(nameOf(other))! < ranks.get(type.format)!
        const earlier = { others: others.filter(isEarlier), formats: stored.filter((written) => isEarlier([written])) }
        yield* repeatable(() => messages.admitMessages({ ...candidate, ...earlier }))
      }
      const isMigration = type.chain.length > 1 &&
        others.some((other) => (other[0]?.version ?? Infinity) < type.manifest.version)
      for (const part of parts) {
        const hasObstacle = (written: Manifest) => states.obstaclesOf(type.chain, written, part).length > 0
        if (isMigration || (hasServed && stored.some(hasObstacle))) {
          yield* states.admitMost(candidate, part, isMigration)
        }
        yield* states.admitKeys(candidate, part)
      }
      yield* fields.admitRenames({ ...candidate, formats: yield* manifestsOf(names) })
      yield* fields.admitStaleRenames(candidate)
      yield* states.admitVersion(candidate, starts)
      yield* repeatable(() => messages.admitRoles(candidate, starts))
      for (const part of hasServed ? [] : new Set([...parts, ...stored.flatMap(statePartsOf)])) {
        yield* fields.admitDrops(candidate, this.senders, part)
      }
      this.isNew = !hasServed
      // a start that was alone lets the next one skip its admission, so a kill must not leave that record without the bars
      const mustBar = isAlone && (yield* this.opponents(running)).length > 0
      if (mustBar) this.completion = rowsOfStart(type, last, true)
      const rows = rowsOfStart(type, last, isAlone && !mustBar)
      return ranks.has(type.format)
        ? [...yield* this.noteReturn(running, ranks), ...rows]
        : [rowOfRank(type.name, type.format, ranks.size), ...rows]
    })
  }
}
