/**
 * Compares a starting release with the hosts that run. The stored messages are not enough for that: a running host keeps
 * making sends, reminders, jobs and results, and those that the new release cannot read would never arrive.
 *
 * | the starting release | is refused beside a host |
 * |---|---|
 * | is later than that of the host | if it cannot read some message of that host, unless it declares its class as removed |
 * | goes back | if that host cannot read some of its messages, by the same rule. The order of the starts must not matter |
 * | goes back | if it can read no message of a class that both have. Other messages wait for the later release |
 * | has a class as a job that the host has as a message, or the reverse | always |
 * | has the engine of workflows of the other edition of Effect | always |
 * | already runs at another host | never, because the releases run side by side anyway |
 *
 * What a later release sends is no reason to refuse it. Such messages wait, and arrive when its deploy ends.
 */
import * as Effect from "effect/Effect"
import { isUnsafe } from "../../../../network/codec/translation/differences.js"
import { adviceOn, isUndeclared, spentAdvice } from "../../../../network/codec/translation/edits.js"
import type { Finding } from "../../../../network/codec/translation/relation.js"
import { nodeOf } from "../../../../protocols/durable-actors/Types.js"
import * as Durations from "../../../../time/Durations.js"
import { IncompatibleActor } from "../errors.js"
import { type Host, hostsIn, notesIn } from "../hosts/Membership.js"
import type { Environment } from "../partition/Environment.js"
import type { Manifest } from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import { findingsInForce, type Spent } from "../schemas/history.js"
import {
  adviceIn,
  type Chain,
  findingsBetween,
  hasRemoved,
  messagePartsOf,
  prefixOf,
  readerIn,
  sideOf,
  statePartsOf,
  tagIn
} from "../schemas/manifests.js"
import { hasSameJobs, moveAdvice, movedTags, type Variant } from "../schemas/roles.js"
import type { ActorStoreError } from "../stores/types.js"
import { barOf } from "./Bars.js"
import type { Failure } from "./refusals.js"
import { editionConflict } from "./workflowEditions.js"

/** How often a start looks at the heartbeats within `lostAfter`. */
const looks = 10

/** The last heartbeats of a host can reach the store after its end. This many show that one still runs. */
const livingBeats = 3

/** Whether a finding concerns each message of its class, and not only those with certain values. */
const refusesAll = (finding: Finding): boolean => {
  const { before, change, fields = [], path, skipped } = finding
  const isInEach = fields.length === 1 && path === fields[0]
  const hasValue = skipped !== undefined && skipped.field.optional !== true && skipped.field.default === undefined &&
    !before.includes("undefined")
  return isInEach && (change === "refused" || (isUndeclared(finding) && hasValue))
}

/** Returns why a type cannot read some messages of one class of another release, with the remedy. */
const obstaclesIn = (reader: Manifest, written: Manifest, part: string, spent: Spent, isBack: boolean) => {
  const tag = tagIn(part)
  if (sideOf(reader, part) === undefined) {
    if (isBack || (hasRemoved(reader, tag) && !spent.has(tag))) return []
    return [
      spent.has(tag)
        ? spentAdvice(tag, spent.get(tag)!)
        : `This release has no ${tag}. Keep the class, or write \`removed: ["${tag}"]\` to make them dead letters.`
    ]
  }
  const findings = findingsInForce(written, reader, part, spent)
  return findings.filter((one) => isBack ? refusesAll(one) : isUnsafe(one) || isUndeclared(one)).map((one) => {
    const path = prefixOf(part) + one.fields!.join(".")
    return spent.has(path) ? spentAdvice(path, spent.get(path)!) : adviceIn(written, part, one, findings, false)
  })
}

/** Returns why a chain cannot read some messages of another release. `subject` introduces each class. */
const unreadable = (
  chain: Chain,
  written: Manifest,
  { isBack, spent }: { readonly isBack: boolean; readonly spent: Spent },
  subject: (messages: string) => string
): ReadonlyArray<string> => {
  const reader = readerIn(chain, "message", written)
  if (reader === undefined) {
    // hosts of a later version send in the earlier one where they can, and their other messages wait
    if (written.version > chain[0]!.version) return []
    return [subject(`messages of version ${written.version}`), "Declare a `migration` from that version."]
  }
  return messagePartsOf(written).flatMap((part) => {
    const obstacles = obstaclesIn(reader, written, part, spent, isBack)
    return obstacles.length === 0 ? [] : [subject(tagIn(part)), ...obstacles]
  })
}

interface Conflict {
  /** Why this release must not start beside the other one. It is empty if it may. */
  readonly reasons: ReadonlyArray<string>
  /** Whether the other release could not start beside this one either. Otherwise the two may have run together so far. */
  readonly isMutual: boolean
}

export class Senders {
  /** Whether a watch has ended early, because another host runs this release. */
  hasMetOwn = false
  private readonly conflicts = new Map<string, Conflict>()

  constructor(private readonly env: Environment, private readonly type: ActorType) {}

  isOwn(other: Variant): boolean {
    return other.formats[0] === this.type.format && hasSameJobs(other, this.type)
  }

  conflictWith(other: Variant): Effect.Effect<Conflict, ActorStoreError> {
    const { conflicts, env: { formats }, type } = this
    return Effect.gen({ self: this }, function*() {
      if (this.isOwn(other)) return { reasons: [], isMutual: false }
      const [format, key] = [other.formats[0]!, JSON.stringify([other.formats, other.jobs])]
      if (conflicts.has(key)) return conflicts.get(key)!
      const chain = yield* Effect.forEach(other.formats, (name) => formats.manifestOf(name))
      const ofEditions = editionConflict(chain[0], type.manifest)
      if (ofEditions.length > 0) return { reasons: ofEditions, isMutual: true }
      const [written, ranks] = [chain[0]!, yield* formats.ranks(type.name)]
      const isBack = (ranks.get(type.format) ?? Infinity) < (ranks.get(format) ?? Infinity)
      const spent = (yield* formats.historyOf(type)).spentFor(format)
      const incoming = [
        ...unreadable(
          type.chain,
          written,
          { isBack, spent },
          (what) => `It can send ${what}, which this release cannot read.`
        ),
        ...this.takenNames(written)
      ]
      const outgoing = isBack ? yield* this.unreadableAt(chain) : []
      const moved = movedTags({ manifest: written, jobs: other.jobs }, type)
        .map((tag) => moveAdvice(tag, !type.jobs.includes(tag)))
      const reasons = [...incoming, ...outgoing, ...moved]
      const conflict = { reasons, isMutual: reasons.length > (isBack ? incoming.length : 0) }
      conflicts.set(key, conflict)
      return conflict
    })
  }

  /** Returns why a later release cannot read some messages of this one. */
  private unreadableAt(chain: Chain): Effect.Effect<ReadonlyArray<string>, ActorStoreError> {
    const { env: { formats }, type: { format, manifest, name } } = this
    const subject = (what: string) =>
      `This earlier release can send ${what}, which that later one cannot read. For the later release, the check says:`
    return Effect.map(
      formats.historyOf({ name, chain }),
      (history) => unreadable(chain, manifest, { isBack: false, spent: history.spentFor(format) }, subject)
    )
  }

  /** A host with a line of `renamed` would take a new field with the former name for the renamed one. */
  private takenNames(written: Manifest): ReadonlyArray<string> {
    const { manifest } = this.type
    return (written.version === manifest.version ? statePartsOf(written) : []).flatMap((part) => {
      const findings = findingsBetween(written, manifest, part)
      return findings.filter(({ before }) => before === "a renamed field").map((one) => adviceOn(one, findings))
    })
  }

  refusal(subject: string, conflict: ReadonlyArray<string>): IncompatibleActor {
    const way = "Otherwise stop all hosts of that release before you start this one."
    return new IncompatibleActor({ type: this.type.name, differences: [subject, ...conflict, way] })
  }

  /** Returns the other hosts that have this type, each with its release. */
  private readonly hosts: Effect.Effect<ReadonlyArray<readonly [Host, Variant]>, ActorStoreError> = Effect.gen({
    self: this
  }, function*() {
    const { env: { releases, store }, type } = this
    const found: Array<readonly [Host, Variant]> = []
    const view = yield* store.coordinate([], [])
    const notes = notesIn(view)
    for (const host of hostsIn(view, notes)) {
      const variant = (yield* releases.read([host]))[0]?.get(type.name)
      // a barred host has a few heartbeats when it wakes, which do not show that its release may run
      if (variant !== undefined && !(this.isOwn(variant) && notes.has(barOf(variant)))) found.push([host, variant])
    }
    return found
  })

  /**
   * Fails if a running host has a release for which `refusalOf` gives an error, unless a host already runs this release.
   *
   * The row of a host outlasts a kill, and a host that has just been admitted has none yet. So this watches the members for
   * `periods` times `lostAfter`. Only a host whose heartbeat keeps changing counts as running.
   */
  watch(
    refusalOf: (node: string, other: Variant) => Effect.Effect<IncompatibleActor | undefined, ActorStoreError>,
    periods = 1
  ): Effect.Effect<void, Failure> {
    const { settings, store } = this.env
    return Effect.gen({ self: this }, function*() {
      if (store.isExclusive === true) return
      const beats = new Map((yield* this.hosts).map(([{ beat, id }]) => [id, beat]))
      let refusal: IncompatibleActor | undefined
      const counted = new Set<string>()
      for (let look = 1, last = periods * looks; look <= last; look++) {
        yield* Durations.sleep(settings.lostAfter / looks)
        const hosts = yield* this.hosts
        refusal = undefined
        for (const [{ beat, id }, other] of hosts.filter(([{ beat, id }]) => beats.get(id) !== beat)) {
          if (this.isOwn(other)) return void (this.hasMetOwn = true)
          const found = yield* refusalOf(nodeOf(id), other)
          if (found === undefined) continue
          if (counted.size < livingBeats && !counted.has(`${id} ${beat}`)) {
            counted.add(`${id} ${beat}`)
            last = Math.max(last, look + looks)
          }
          if (counted.size === livingBeats) refusal = found
        }
        if (refusal !== undefined && !hosts.some(([, other]) => this.isOwn(other))) break
      }
      if (refusal !== undefined) return yield* refusal
    })
  }

  /** Fails if a host runs beside which this release must not. `suspects` are the releases that hosts may have now or in a moment. */
  assertAbsent(suspects: ReadonlyArray<Variant>, periods = 1): Effect.Effect<void, Failure> {
    const { env: { store }, type } = this
    return Effect.gen({ self: this }, function*() {
      const conflicts = yield* Effect.forEach(suspects, (other) => this.conflictWith(other))
      if (store.isExclusive === true || conflicts.every(({ reasons }) => reasons.length === 0)) return
      yield* Effect.logInfo(`durable actors: the node looks for running hosts whose messages for ${type.name} differ`)
      // A host that restarts may return to a deploy that is under way. In a mutual conflict there is no such deploy: the other
      // release was admitted only because this host was down.
      const isRestart = (yield* this.hosts).some(([{ id }, other]) => nodeOf(id) === store.node && this.isOwn(other))
      if (isRestart && !conflicts.some(({ isMutual }) => isMutual)) return
      yield* this.watch(
        (node, other) =>
          Effect.map(
            this.conflictWith(other),
            ({ reasons }) =>
              reasons.length === 0 ? undefined : this.refusal(`The host ${node} runs another release.`, reasons)
          ),
        periods
      )
    })
  }
}
