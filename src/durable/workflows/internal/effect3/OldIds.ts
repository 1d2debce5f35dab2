/**
 * Lets the body of an execution that Effect 3 has begun derive the ids of Effect 3. A replay must see the same values, because its
 * history names its children by their ids, and an id may be part of the name of an activity.
 */
import { actorIdOf } from "../execution/data.js"
import { idOfText, oldTextOf } from "../execution/ids.js"

export class OldIds {
  /** The actors of the new ids by those of the old ones. Only the former find an execution that has begun since the upgrade. */
  readonly newIds = new Map<string, string>()

  /** Returns what Effect 3 would hash in place of a text, if that has the form `length:workflow:key`. */
  textFor(text: string): string | undefined {
    const [head, length] = /^([1-9]\d{0,3}):/.exec(text) ?? []
    if (head === undefined) return undefined
    const end = head.length + Number(length)
    const workflow = text.slice(head.length, end)
    // the body may hash a time of day, such as 2:30:00
    if (text[end] !== ":" || /^\d+$/.test(workflow)) return undefined

    const old = oldTextOf(workflow, text.slice(end + 1))
    this.newIds.set(actorIdOf(workflow, idOfText(old)), actorIdOf(workflow, idOfText(text)))
    return old
  }
}

export const oldIdsOf = ({ edition }: { readonly edition: number }): OldIds | undefined =>
  edition === 3 ? new OldIds() : undefined
