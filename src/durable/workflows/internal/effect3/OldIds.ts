/**
 * Lets the body of an execution that Effect 3 has begun derive the ids of Effect 3. A replay must see the same values, because its
 * history names its children by their ids, and an id may be part of the name of an activity.
 */
import type { Engine } from "../Engine.js"
import { actorIdOf } from "../execution/data.js"
import { idOfText, oldTextOf } from "../execution/ids.js"

export class OldIds {
  /** The actors of the new ids by those of the old ones. Only the former find an execution that has begun since the upgrade. */
  readonly newIds = new Map<string, string>()

  constructor(private readonly engine: Engine) {}

  /**
   * Returns what Effect 3 would hash in place of a text, if that is `length:workflow:key` for a workflow of this host, or for a
   * child in the history, whose layer may come later.
   */
  textFor(text: string, isChild: (actorId: string) => boolean): string | undefined {
    const [head, length] = /^([1-9]\d*):/.exec(text) ?? []
    if (head === undefined) return undefined
    const end = head.length + Number(length)
    const workflow = text.slice(head.length, end)
    if (text[end] !== ":") return undefined

    const old = oldTextOf(workflow, text.slice(end + 1))
    const oldId = actorIdOf(workflow, idOfText(old))
    if (!this.engine.hasRegistered(workflow) && !isChild(oldId)) return undefined
    this.newIds.set(oldId, actorIdOf(workflow, idOfText(text)))
    return old
  }
}

export const oldIdsOf = (engine: Engine, { edition }: { readonly edition: number }): OldIds | undefined =>
  edition === 3 ? new OldIds(engine) : undefined
