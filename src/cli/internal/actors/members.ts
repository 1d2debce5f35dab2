/** The actions on the members of a cluster. */
import * as Effect from "effect/Effect"
import * as Options from "../arguments/inputs.js"
import { flag, remote } from "./action.js"
import { report } from "./report.js"
import { table, word } from "./text.js"

const node = Options.argument("NODE")

const yes = (holds: boolean | null) => holds === null ? null : holds ? "yes" : "no"

export const list = remote(
  "list the members of the cluster",
  {},
  (api, { json }) =>
    Effect.map(api.call("members", {}), ({ advice, members }) => {
      const rows = members.map((one) => [word(one.node), one.role, yes(one.isLeader), yes(one.isConnected), one.lag])
      const notes = members.filter(({ differsIn }) => differsIn.length > 0).map((one) =>
        `${word(one.node)} has another role or none in ${
          one.differsIn.join(", ")
        }; if this lasts, repeat the last change`
      )
      if (advice !== undefined) notes.push(advice)
      else if (!members.some(({ isLeader }) => isLeader)) {
        notes.push("this node knows no leader, so the list may be old")
      }
      const lines = members.length === 0
        ? ["this node has no replica; synod admin status lists the hosts"]
        : [...table(["NODE", "ROLE", "LEADS", "CONNECTED", "LAG"], rows), ...notes]
      report(json, { members, advice }, lines)
    })
)

export const add = remote(
  "add a replica, which votes when it has caught up",
  { node },
  (api, { json, node }) =>
    Effect.map(api.call("addMember", { node }), (result) =>
      report(json, result, [
        result.changed
          ? `${word(node)} was added; start it with SYNOD_JOIN=true, and it votes when it has caught up`
          : `${word(node)} was already a member`
      ]))
)

export const remove = remote(
  "remove a replica",
  { node, force: flag("force", "remove it even if no majority of the remaining voters runs") },
  (api, { force, json, node }) =>
    Effect.map(
      api.call("removeMember", { node, force }),
      (result) =>
        report(json, result, [
          `${word(node)} ${result.changed ? "was removed; its process can be stopped" : "was not a member"}`
        ])
    )
)

export const replace = remote(
  "remove a replica when a new one has caught up",
  { node: Options.argument("OLD"), by: Options.argument("NEW") },
  (api, { by, json, node }) =>
    Effect.map(
      api.call("replaceMember", { node, by }),
      (result) =>
        report(json, result, [
          `${word(by)} votes, and ${word(node)} ${result.changed ? "was removed" : "was not a member"}`
        ])
    )
)
