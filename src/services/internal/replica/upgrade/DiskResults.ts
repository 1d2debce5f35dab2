/**
 * Refuses a release whose results on disk have other valid values than those of its predecessor, unless it has a new version.
 *
 * On disk, a result that its Schema refuses undoes the command. So two such releases would get different states, in a rolling deploy
 * and in a replay after a kill. No replica can guard that as it does for a state in memory: a new value may also come from a new
 * `apply`, and then the earlier release has executed the command. A new version makes `apply` responsible for the old behaviour.
 *
 * @internal
 */
import * as Either from "effect/Either"
import { weightOf } from "../../../../codec/conformance/keyLosses.js"
import { CodecError, Reader } from "../../../../network/Codec.js"
import { acceptance, acceptedTokens } from "../../../../node/internal/identity/policy.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import { headCodec } from "../batchMachine.js"
import { controlOf } from "../controlEntries.js"
import { schemasIn, versionIn } from "../divergence/messages.js"
import type { Logged } from "../recovery.js"
import { isReference } from "../snapshot/pagedImages.js"
import { parse } from "./descriptions.js"
import { changedValues } from "./edits.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import { isSameDescription } from "./otherSchema.js"

export class DiskResults<S, C, R> {
  private isBlank = false

  constructor(private readonly machine: Machine<S, C, R>, private readonly known: KnownSchemas<S, C, R>) {}

  /** Throws `CodecError` if this release must not start on data that the release `previous` has written. */
  assertStartable(durable: Logged, previous: string | undefined): void {
    const { history, own } = this.known
    this.isBlank = durable.log.last === 0
    // a release that these data have had before has passed this check, and a node must be able to go back to it
    if (previous === undefined || history.some(({ result }) => isSameDescription(result, own.result))) return
    const reason = this.refusalOf(previous, "the earlier release")
    if (reason === undefined || this.versionOf(durable) < (this.machine.version ?? 1)) return
    throw new CodecError({ reason, offset: -1 })
  }

  /** Why a node without data must not join a member with this declaration. */
  refusalAt(member: string, declaration: string): string | undefined {
    const isOneVersion = versionIn(declaration) === (this.machine.version ?? 1)
    return this.isBlank && isOneVersion ? this.refusalOf(schemasIn(declaration), `the release of ${member}`) : undefined
  }

  private refusalOf(text: string, release: string): string | undefined {
    const [{ disk, name }, own] = [this.machine, this.known.own.result]
    if (disk === undefined || own === null) return undefined
    const theirs = Either.getOrNull(Either.try(() => parse(text).result)) // a long declaration is sent as its hash
    const changes = theirs === null || isSameDescription(theirs, own) ? [] : changedValues(theirs, own)
    const token = `${encodeURIComponent(name)}@result-${weightOf(own).toString(36)}`
    if (changes.length === 0 || acceptedTokens().includes(token)) return undefined
    return `the Schema of the result accepts other values than in ${release}: ` +
      `${
        changes.map(({ message }) => message).join(" ")
      } With a state on disk, an invalid result undoes its command, ` +
      "so the two releases could get different states. Nothing was changed. Raise `version`, and while the lower one " +
      "is in force, let `apply` throw where the earlier release has failed. Or, if neither release ever returns a " +
      `result that its own Schema refuses, start the new one with ${acceptance}=${token} until all nodes have it`
  }

  /** The version that is in force at the end of these data, or a higher one. */
  private versionOf({ log, snapshot }: Logged): number {
    if (snapshot !== undefined && isReference(snapshot.data)) return Infinity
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
