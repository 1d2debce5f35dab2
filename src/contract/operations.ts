/** The routes of an operator: the members, the leadership and the backup. */
import * as HttpApiEndpoint from "@effect/platform/HttpApiEndpoint"
import * as HttpApiGroup from "@effect/platform/HttpApiGroup"
import * as HttpApiSchema from "@effect/platform/HttpApiSchema"
import * as OpenApi from "@effect/platform/OpenApi"
import * as Schema from "effect/Schema"
import { isNodeId } from "../core/NodeId.js"
import { says } from "../edition/Annotations.js"
import { Deadline, inPath, MaybeExecuted, NotExecuted, Reading } from "./terms.js"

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
  HttpApiSchema.annotations({
    status: 409,
    description: "the members and their leader have not changed; the reason says why"
  })
) {}

const Member = Schema.String.pipe(
  Schema.filter((node): boolean => isNodeId(node), {
    message: () => "the name of a node has 1 to 255 printable characters"
  })
)

const memberPath = Schema.Struct({ node: inPath(Member) }).annotations({ title: "path" })

const NewMember = Member.pipe(
  Schema.filter((node): boolean => node.trim() === node, {
    message: () => "the name of a new member does not begin or end with a space"
  })
)

const newMemberPath = Schema.Struct({ node: inPath(NewMember) }).annotations({ title: "path" })

const Changing = Schema.Struct({
  ...Deadline.fields,
  force: Schema.optionalWith(says(Schema.BooleanFromString, "force is true or false"), { exact: true })
    .annotations({ description: "makes the change even if no majority of the voters would be running afterwards" })
}).annotations({ title: "query" })

const Adding = Schema.Struct({
  ...Changing.fields,
  role: Schema.optionalWith(says(Schema.Literal("voter", "learner"), "a role is voter or learner"), {
    exact: true
  }).annotations({ description: "defaults to voter: the node votes as soon as it has caught up" })
}).annotations({ title: "query" })

const Transfer = Schema.Struct({
  ...Deadline.fields,
  to: Schema.optionalWith(Member, { exact: true }).annotations({
    description: "the next leader; defaults to the voter with the longest log"
  })
}).annotations({ title: "query" })

export const members = HttpApiGroup.make("members")
  .annotate(OpenApi.Description, "The members of the cluster, which /status lists, and its leader.")
  .add(
    HttpApiEndpoint.put("add", "/members/:node").setPath(newMemberPath).setUrlParams(Adding)
      .annotate(
        OpenApi.Description,
        "Admits a node, which receives the log from then on. With Raft, `synod node --join` does it by itself."
      )
      .addSuccess(Added).addError(AdministrationRefused).addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    HttpApiEndpoint.del("remove", "/members/:node").setPath(memberPath).setUrlParams(Changing)
      .annotate(
        OpenApi.Description,
        "Returns when the other members decide without it. Then its process can be stopped."
      )
      .addSuccess(Removed).addError(AdministrationRefused).addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    HttpApiEndpoint.post("transfer", "/leader").setUrlParams(Transfer)
      .annotate(OpenApi.Description, "Hands the leadership over to another voter. Commands wait meanwhile.")
      .addSuccess(Transferred).addError(AdministrationRefused).addError(NotExecuted).addError(MaybeExecuted)
  )

/** The route of a backup. */
export const backups = HttpApiGroup.make("backups")
  .annotate(OpenApi.Description, "The whole store at one revision.")
  .add(
    HttpApiEndpoint.get("backup", "/backup").setUrlParams(Reading)
      .annotate(
        OpenApi.Description,
        "Lines of JSON: a head, the leases, the keys, and a last line with the SHA-256 of those before it. `synod admin restore` reads them. With `level=stale` it includes the commands in the log of the member whose commit is unknown."
      )
      .addSuccess(HttpApiSchema.Text({ contentType: "application/x-ndjson" })).addError(NotExecuted)
  )
