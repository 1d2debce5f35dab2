/** The actions of `synod admin` on a running cluster. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Api from "../../../cluster/contract/api.js"
import { pathProblem } from "../../../cluster/contract/terms.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import { printJson, printLine } from "../../Output.js"
import { table } from "../output/table.js"
import type { Endpoint } from "./connection.js"
import { askAny, changeAtAny, reasonOf } from "./connection.js"

/** A member that did not answer has a `problem` and nothing else. */
type Seen = { readonly endpoint: string } & (Api.MemberStatus | { readonly problem: string })

const statusOf = ({ api, url }: Endpoint): Effect.Effect<Seen> =>
  Effect.match(api.status, {
    onFailure: (error) => ({ endpoint: url, problem: reasonOf(error) }),
    onSuccess: (status) => ({ endpoint: url, ...status })
  })

/** Shows how each member sees itself. */
export const status = (endpoints: ReadonlyArray<Endpoint>, json: boolean): Effect.Effect<void, CheckFailed> =>
  Effect.gen(function*() {
    const members = yield* Effect.forEach(endpoints, statusOf, { concurrency: "unbounded" })
    const problems = members.filter(({ problem }) => problem !== null)
    if (json) printJson({ members })
    else {
      const rows = members.map((one) =>
        "node" in one
          ? [one.endpoint, one.node, one.role, one.term, one.leader ?? undefined, one.commitIndex, one.lag]
          : [one.endpoint, undefined, "no answer"]
      )
      const headings = ["ENDPOINT", "NODE", "ROLE", "TERM", "LEADER", "COMMITTED", "LAG"]
      for (const line of table(headings, rows.map((row) => headings.map((_, i) => row[i])))) printLine(line)
      for (const { endpoint, problem } of problems) printLine(`${endpoint}: ${problem}`)
    }
    if (problems.length > 0) {
      return yield* new CheckFailed({ message: `${problems.length} of ${members.length} members cannot serve` })
    }
  })

/** Shows the members of the cluster. Only the leader knows how far the others are, so its answer is preferred. */
export const members = (endpoints: ReadonlyArray<Endpoint>, json: boolean) =>
  Effect.gen(function*() {
    const seen = yield* Effect.forEach(endpoints, ({ api }) => Effect.result(api.status), {
      concurrency: "unbounded"
    })
    const found = seen.filter(Result.isSuccess).map(({ success }) => success)
    const best = found.find(({ role }) => role === "leader") ?? found[0] ??
      (yield* askAny(endpoints, ({ api }) => api.status))
    if (json) return printJson({ node: best.node, leader: best.leader, term: best.term, members: best.members })
    const rows = best.members.map(({ lag, mode, node, protocol, role }) => [
      node,
      role,
      node === best.leader ? "yes" : "no",
      node === best.node ? best.lag : lag,
      mode,
      protocol
    ])
    for (const line of table(["NODE", "ROLE", "LEADS", "LAG", "STATE", "PROTOCOL"], rows)) printLine(line)
  })

const pathOf = (node: string): Effect.Effect<{ readonly node: string }, BadInput> => {
  const problem = pathProblem(node)
  return problem === undefined
    ? Effect.succeed({ node })
    : new BadInput({ message: `${JSON.stringify(node)} cannot be sent as the name of a member, because ${problem}` })
}

interface Changing {
  readonly force: boolean
  readonly json: boolean
}

/** Admits a node. */
export const add = (
  endpoints: ReadonlyArray<Endpoint>,
  node: string,
  { force, json, learner }: Changing & { readonly learner: boolean }
) =>
  Effect.map(
    Effect.flatMap(
      pathOf(node),
      (path) =>
        changeAtAny(
          endpoints,
          ({ api }) =>
            api.members.add({ path, urlParams: { role: learner ? "learner" : "voter", ...force && { force } } })
        )
    ),
    (added) => {
      if (json) {
        return printJson(added)
      }
      printLine(
        added.existed
          ? `${node} was already a member`
          : `${node} was added; start it with --join, and it ${
            learner ? "receives the log" : "votes when it has caught up"
          }`
      )
    }
  )

/** Removes a member. */
export const remove = (endpoints: ReadonlyArray<Endpoint>, node: string, { force, json }: Changing) =>
  Effect.map(
    Effect.flatMap(
      pathOf(node),
      (path) => changeAtAny(endpoints, ({ api }) => api.members.remove({ path, urlParams: force ? { force } : {} }))
    ),
    (removed) => {
      if (json) {
        return printJson(removed)
      }
      printLine(removed.existed ? `${node} was removed; its process can be stopped` : `${node} was not a member`)
    }
  )

/** Hands the leadership over. */
export const transfer = (endpoints: ReadonlyArray<Endpoint>, to: string | undefined, json: boolean) =>
  Effect.map(
    changeAtAny(endpoints, ({ api }) => api.members.transfer({ urlParams: to === undefined ? {} : { to } })),
    (transferred) => {
      if (json) return printJson(transferred)
      printLine(`${transferred.leader ?? "a new leader"} leads term ${transferred.term}`)
    }
  )
