/**
 * Refuses a release whose results on disk have other valid values than those of its predecessor, unless it has a new version.
 *
 * On disk, a result that its Schema refuses undoes the command. So two such releases would get different states, in a rolling deploy
 * and in a replay after a kill. No replica can guard that as it does for a state in memory: a new value may also come from a new
 * `apply`, and then the earlier release has executed the command. A new version makes `apply` responsible for the old behaviour.
 * That is enough for a wider result. Any other edit needs a migration, which keeps the earlier Schema for the lower version.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { CodecError, Reader } from "../../../../../network/Codec.js"
import { weightOf } from "../../../../../network/codec/conformance/keyLosses.js"
import { acceptance, acceptedTokens } from "../../../../../node/internal/identity/policy.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { headCodec } from "../batchMachine.js"
import { controlOf } from "../controlEntries.js"
import { schemasIn, versionIn } from "../divergence/messages.js"
import type { Logged } from "../recovery.js"
import { isReference } from "../snapshot/pagedImages.js"
import { parse } from "./descriptions.js"
import { resultEdits } from "./edits.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import { describe, isSameDescription } from "./otherSchema.js"
import { machineAt } from "./stages.js"

export class DiskResults<S, C, R> {
  /** The version that was in force in the data from which the node has started. */
  private inForce = 1

  constructor(private readonly machine: Machine<S, C, R>, private readonly known: KnownSchemas<S, C, R>) {}

  /**
   * Throws `CodecError` if this release must not start on data that the release `previous` has written. `stoppedIn` is the
   * version of that release, if it has stopped cleanly.
   */
  assertStartable(durable: Logged, previous: string | undefined, stoppedIn: number | undefined): void {
    if (this.machine.disk === undefined || durable.log.last === 0) return
    const inForce = this.inForce = this.versionOf(durable)
    if (previous === undefined) return
    // the node goes back from a release whose version has never come into force
    if ((stoppedIn ?? 0) > inForce && (this.hasRunBefore || this.known.history.length === 1)) return
    const reason = this.refusalOf(previous, "the earlier release", inForce, this.hasRunBefore)
    if (reason !== undefined) throw new CodecError({ reason, offset: -1 })
  }

  /** Why a node that starts must not join a member with this declaration. One with a higher version judges this node, and one below the version in force stops by itself. */
  refusalAt(member: string, declaration: string): string | undefined {
    const version = versionIn(declaration)
    const [lowest, highest] = [Math.max(this.inForce, this.known.own.minVersion), this.machine.version ?? 1]
    if (this.machine.disk === undefined || version < lowest || version > highest) return undefined
    return this.refusalOf(schemasIn(declaration), `the release of ${member}`, version, true)
  }

  private get hasRunBefore(): boolean {
    const { history, own } = this.known
    return history.some(({ result }) => isSameDescription(result, own.result))
  }

  /** `version` is the one in which both releases would execute commands. `mayBeEarlier` says that this may be the earlier of the two. */
  private refusalOf(text: string, release: string, version: number, mayBeEarlier: boolean): string | undefined {
    const { name, version: highest = 1 } = this.machine
    const theirs = Result.getOrNull(Result.try(() => parse(text))) // a long declaration is sent as its hash
    // a text has the result of its last stage only
    const own = describe(machineAt(this.machine, Math.max(version, theirs?.migrations.at(-1)?.[0] ?? 1)).result)
    if (theirs === null || theirs.result === null || own === null) return undefined
    if (isSameDescription(theirs.result, own)) return undefined
    const changes = resultEdits(theirs.result, own, version < highest)
    if (changes.length === 0) return undefined
    const reason = `the Schema of the result differs from that of ${release}. Nothing was changed. ${
      changes[0]!.message
    }`
    // a member that replays the log under a narrower Schema would undo commands, so no operator can accept that
    const isWidening = (from: string, to: string) => resultEdits(from, to, true).length === 0
    if (!isWidening(theirs.result, own) && !(mayBeEarlier && isWidening(own, theirs.result))) return reason
    const token = `${encodeURIComponent(name)}@result-${(weightOf(own) + weightOf(theirs.result)).toString(36)}`
    return acceptedTokens().includes(token) ? undefined : `${reason} If you go back from a release with a higher ` +
      "version, stop that one cleanly first. Or, if neither release returns an invalid result for any command in the " +
      `log, start all nodes during the deploy with ${acceptance}=${token}`
  }

  /** The version that is in force at the end of these data. For a snapshot in pages it assumes that of this release. */
  private versionOf({ log, snapshot }: Logged): number {
    if (snapshot !== undefined && isReference(snapshot.data)) return this.machine.version ?? 1
    let version = snapshot === undefined
      ? this.known.history[0]?.minVersion ?? 1
      : headCodec(this.machine).decode(new Reader(snapshot.data)).version
    for (let index = Math.max(log.floor, snapshot?.index ?? 0) + 1; index <= log.last; index++) {
      const batch = log.at(index)?.command
      const entry = batch?.size === 0 ? controlOf(batch.bytes) : undefined
      if (entry?._tag === "Version") version = Math.max(version, entry.version)
    }
    return version
  }
}
