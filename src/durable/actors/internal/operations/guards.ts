/** Refuses the repairs that would break one of Synod's own types of actors, to operators and to code. */
import * as Effect from "effect/Effect"
import { attachmentNamed, findWorkflows, type ReadError, type Repair } from "../attachments.js"
import { isKeyOfDeploy } from "../deploys/operations.js"
import { OperationRefused } from "../errors.js"
import type { Node } from "../node.js"
import { findReminder, isByName } from "../reminders/handles.js"
import { deadLetterRow } from "../rows/records.js"
import { nameOf } from "../runtime/Waits.js"
import { isTaskType } from "../schemas/taskNames.js"
import { messageIn, readable, tableOf } from "../stores/listings.js"

/** Each way to a repair begins with this. */
export const guardRepair = (node: Node, by: string, repair: Repair): Effect.Effect<void, ReadError> =>
  Effect.andThen(
    repair.action === "discard" ? guardDiscard(node, repair.key) : Effect.void,
    findWorkflows(node, by)?.guard(repair) ?? Effect.void
  )

/** Returns the actor for which the message with this key of `discard` is stored. */
export const receiverOf = ({ env: { store } }: Node, name: string) =>
  Effect.gen(function*() {
    const [, word, digits, key] = /^(?:(send|job|reminder)\/)?(\d{1,9})\/(.+)$/.exec(name) ?? []
    // the pattern allows only these words
    const kind = word as keyof typeof tableOf | undefined
    const partition = Number(digits)
    if (key === undefined || partition >= store.partitions) return undefined
    if (kind === undefined ? !/^[!-~]{1,200}$/.test(key) : !isKeyOfDeploy(name)) return undefined
    yield* store.coordinate([], [])
    if (kind === "reminder" && isByName(key)) return yield* findReminder(store, partition, key)
    const [value] = yield* store.get([{ table: kind === undefined ? "dead_letters" : tableOf[kind], partition, key }])
    return value && (kind === undefined ? readable(() => deadLetterRow.decode(value)) : messageIn(kind, value))[0]
  })

const insteadOfTaskReminder = "To stop a task, cancel it, or discard the key that `synod actors due` shows for it"

/** A dead letter may go, such as a malformed row of the inbox. So may the job of a task, which its shard notices. */
const guardDiscard = (node: Node, key: string) =>
  Effect.gen(function*() {
    const adviceFor = (type: string) =>
      key.startsWith("reminder/") && isTaskType(node.env, type)
        ? insteadOfTaskReminder
        : attachmentNamed(node, type)?.insteadOfDiscard
    const isNeeded = isKeyOfDeploy(key) && [...node.env.types.keys()].some((type) => adviceFor(type) !== undefined)
    const actor = isNeeded ? yield* receiverOf(node, key) : undefined
    const advice = actor && adviceFor(actor.type)
    if (actor === undefined || advice === undefined) return
    const detail = `this belongs to ${nameOf(actor.type, actor.id)}, which needs it to go on. ${advice}`
    return yield* new OperationRefused({ reason: "Conflict", detail })
  })
