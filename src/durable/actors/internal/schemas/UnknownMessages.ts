/** Decides what becomes of the sends, jobs and reminders that their owner cannot read. */
import * as Duration from "effect/Duration"
import * as Schema from "effect/Schema"
import type { Value } from "../rows/records.js"
import type { Tasks } from "../runtime/Tasks.js"
import type { Settings } from "../settings.js"
import { ActorType } from "./ActorType.js"
import type { Formats } from "./Formats.js"
import { hasRemoved } from "./manifests.js"
import type { Releases } from "./Releases.js"

interface Dependencies {
  readonly formats: Formats
  readonly releases: Releases
  readonly settings: Settings
  readonly tasks: Tasks
  readonly types: ReadonlyMap<string, { readonly type: ActorType }>
}

export class UnknownMessages {
  /** Since when no host has known each class of messages. */
  private readonly since = new Map<string, number>()
  private changes = 0
  private readonly standIns = new Map<string, ActorType>()

  constructor(private readonly env: Dependencies) {}

  /** Returns a type of this node, or one without messages in the place of a type that it lacks. That handles none, so none can overtake. */
  typeOf(name: string): ActorType {
    return this.env.types.get(name)?.type ??
      this.standIns.getOrInsertComputed(
        name,
        () => new ActorType({ name, messages: [], state: Schema.Void, initial: () => {}, order: "relaxed" })
      )
  }

  /** Whether a message that this node cannot read becomes a dead letter now. Otherwise it waits for another release. */
  isLost(type: ActorType, message: Value): boolean {
    const { formats, releases, settings, tasks, types } = this.env
    const format = formats.of(type, message)
    if (format === undefined) return true
    if (releases.canRead(type, "message", message)) return false
    // a release that still has a spent line comes from an older branch, so the writer of the message will probably return
    const isReused = [...format.spent?.keys() ?? []].some((path) => path.split(".")[0] === message.tag)
    const isSuperseded = format.isEarlier && format.isTakenBack !== true && types.has(type.name)
    if (!isReused && (hasRemoved(type.manifest, message.tag) || isSuperseded)) return true
    if (this.changes !== releases.changes) this.since.clear()
    this.changes = releases.changes
    const since = this.since.getOrInsertComputed(`${message.format} ${message.tag}`, tasks.now)
    if (tasks.now() - since >= settings.deadLetterUnknownAfter) return true
    tasks.warn(
      `unknown ${type.name} ${message.tag}`,
      `no host can read a stored ${message.tag} for ${type.name}, so it waits, and so do the later sends of its ` +
        "sender to that actor. Deploy a release that knows it, discard it (DurableActors.waitingMessages lists it), " +
        (Number.isFinite(settings.deadLetterUnknownAfter)
          ? "or wait until it is a dead letter, which it becomes when no host has known it for " +
            `${Duration.format(Duration.millis(settings.deadLetterUnknownAfter))} (deadLetterUnknownAfter)`
          : "or set deadLetterUnknownAfter")
    )
    return false
  }
}
