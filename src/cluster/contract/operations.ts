/** The routes of an operator: the members, the leadership and the backup. */
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import { isNodeId } from "../../core/NodeId.js"
import { status, text } from "./Annotations.js"
import type { Group } from "./terms.js"
import { Deadline, inPath, MaybeExecuted, NotExecuted, parameter, query, Reading, segments } from "./terms.js"

/** A node that does not take part any more. `existed` says whether it was a member before. */
export class Removed extends Schema.Class<Removed>("Removed")({ node: Schema.String, existed: Schema.Boolean }) {}

/** A node that is a member now. `existed` says whether it was one before. */
export class Added extends Schema.Class<Added>("Added")({ node: Schema.String, existed: Schema.Boolean }) {}

/** The leader after a transfer, as far as the member that answers knows it. */
export class Transferred
  extends Schema.Class<Transferred>("Transferred")({ leader: Schema.NullOr(Schema.String), term: Schema.Number })
{}

/** The members and their leader have not changed. */
export class AdministrationRefused extends Schema.TaggedError<AdministrationRefused>()(
  "AdministrationRefused",
  { executed: Schema.Literal(false), reason: Schema.String, message: Schema.String },
  status(409, "the members and their leader have not changed; the reason says why")
) {}

const maxNameCharacters = 255

const notAName = `the name of a node has 1 to ${maxNameCharacters} printable characters`

const Member = text(isNodeId, () => notAName, maxNameCharacters)

const NewMember = text(
  (node) => isNodeId(node) && node.trim() === node,
  (node) => isNodeId(node) ? "the name of a new member does not begin or end with a space" : notAName,
  maxNameCharacters
)

const memberPath = segments({ node: inPath(Member) })

const newMemberPath = segments({ node: inPath(NewMember) })

const Force = Schema.Literals(["true", "false"]).annotate({ message: "force is true or false" }).pipe(
  Schema.decodeTo(
    Schema.Boolean,
    SchemaTransformation.transform({
      decode: (word) => word === "true",
      encode: (isOn) => isOn ? "true" as const : "false" as const
    })
  )
)

const Changing = query({
  ...Deadline.fields,
  force: parameter(Force, "makes the change even if no majority of the voters would be running afterwards")
})

const Adding = query({
  ...Changing.fields,
  role: parameter(
    Schema.Literals(["voter", "learner"]).annotate({ message: "a role is voter or learner" }),
    "defaults to voter: the node votes as soon as it has caught up"
  )
})

const Transfer = query({
  ...Deadline.fields,
  to: parameter(Member, "the next leader; defaults to the voter with the longest log")
})

/** The routes for the members and the leader. */
export const members = {
  description: "The members of the cluster, which /status lists, and its leader.",
  routes: {
    add: {
      method: "PUT",
      url: "/members/:node",
      path: newMemberPath,
      urlParams: Adding,
      description:
        "Admits a node, which receives the log from then on. With Raft, `synod node --join` does it by itself.",
      successes: [Added],
      errors: [AdministrationRefused, NotExecuted, MaybeExecuted]
    },
    remove: {
      method: "DELETE",
      url: "/members/:node",
      path: memberPath,
      urlParams: Changing,
      description: "Returns when the other members decide without it. Then its process can be stopped.",
      successes: [Removed],
      errors: [AdministrationRefused, NotExecuted, MaybeExecuted]
    },
    transfer: {
      method: "POST",
      url: "/leader",
      urlParams: Transfer,
      description: "Hands the leadership over to another voter. Commands wait meanwhile.",
      successes: [Transferred],
      errors: [AdministrationRefused, NotExecuted, MaybeExecuted]
    }
  }
} as const satisfies Group

/** The route of a backup. */
export const backups = {
  description: "The whole store at one revision.",
  routes: {
    backup: {
      method: "GET",
      url: "/backup",
      urlParams: Reading,
      description:
        "Lines of JSON: a head, the leases, the keys, and a last line with the SHA-256 of those before it. `synod admin restore` reads them. With `level=stale` it includes the commands in the log of the member whose commit is unknown.",
      gives: "application/x-ndjson",
      successes: [],
      errors: [NotExecuted]
    }
  }
} as const satisfies Group
