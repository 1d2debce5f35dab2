/** Adds to each refusal of a start what only the node knows: the service, the place of its data, and the way forward. */
import { resolve } from "node:path"
import { secondNode } from "./secondNode.js"
import { describeDatabase, type Plan } from "./settings/plan.js"
import { refusalOfFolder } from "./storeFolder.js"

/** The tags of the errors that stored data can cause, and an empty store cannot. */
const ofData: ReadonlyArray<unknown> = [
  "IncompatibleActor",
  "InvalidSettings",
  "RecoveryFailed",
  "StorageCorrupt",
  "StorageForeign"
]

const placeOf = ({ hasNoFolder, store }: Plan): string =>
  store._tag === "Postgres"
    ? ` on ${describeDatabase(store)}`
    : hasNoFolder
    ? ""
    : ` on the folder ${resolve(store.data)}`

const remedyOf = (plan: Plan, tag: unknown): string | undefined => {
  const { ban, hasNoFolder, store } = plan
  if (hasNoFolder || refusalOfFolder(plan) !== undefined) return undefined
  if (tag === "StorageLocked") return "If another node uses that folder, stop it, or give this one another SYNOD_DATA"
  if (tag === "StorageFailed" && store._tag !== "Postgres") {
    return "Check that the folder is mounted, is writable and has room, or choose another SYNOD_DATA"
  }
  // a node that may create no store runs in production
  if (!ofData.includes(tag) || ban !== undefined) return undefined
  const act = { Postgres: "drop the schema", Raft: "delete the folder of each member", Single: "delete the folder" }
  return `In development, ${act[store._tag]} to begin again. That loses the data of all services`
}

/** Programs catch these errors by their tags and read their fields, so only the message changes. */
const withLine = <E>(error: E, line: string | undefined): E =>
  error instanceof Error && line !== undefined
    ? Object.defineProperty(error, "message", { value: `${error.message}\n${line}.`, configurable: true })
    : error

/** A service may start inside another one, and the inner one is the cause. */
const explained = new WeakSet<Error>()

/** Without a `service`, the node has failed to open a journal of its own. */
export const explainRefusal = (plan: Plan, service?: string) => <E>(error: E): E => {
  if (!(error instanceof Error) || explained.has(error)) return error
  explained.add(error)
  const subject = service === undefined ? "The node" : `The service ${JSON.stringify(service)}`
  const tag: unknown = Reflect.get(error, "_tag")
  const remedy = secondNode(plan) ?? remedyOf(plan, tag)
  return withLine(error, [`${subject} cannot start${placeOf(plan)}`, remedy ?? []].flat().join(". "))
}

/** For a port or a name that the node cannot get. */
export const explainConflict = (plan: Plan) => <E>(error: E): E => withLine(error, secondNode(plan))
