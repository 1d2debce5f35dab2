/**
 * Keeps the `Redacted` values of the application from a token that may only read.
 *
 * `operations/values.ts` masks them by their Schemas. Workflows store payloads, results and declared errors as JSON without a
 * Schema, so such a token gets none of those, and no text that may quote one. A defect has never been encoded, and is shown.
 */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Failure, Name } from "../../../../cluster/contract/actors/api.js"
import type { Description, HostReport } from "../../../../cluster/contract/actors/data.js"
import type { ExecutionSummary, Span } from "../../../../cluster/contract/actors/executions.js"
import { permits } from "../../../../cluster/http/tokens.js"
import type { Client, Handlers } from "../../../../cluster/internal/admin/app.js"
import type { Admin } from "../../../../cluster/internal/Services.js"
import { IsMasked, isUndescribed } from "../operations/values.js"

const hidden = "hidden from the role read, because it may have Redacted values"

/** A search by text would give a hidden one away, one character at a time. */
const searchRefused: Failure = {
  _tag: "Forbidden",
  message: "the role read cannot search the causes of executions by text. Give the id of a cause, or use the role write"
}

const isIdOfCause = (text: string): boolean => /^[\da-f]{10}$/.test(text)

export const withReaders = (admin: Admin): Admin => {
  const full = admin.handlers as Handlers // the durable actors have each route that is used here
  const masked: Partial<Handlers> = {
    overview: (input, client) =>
      Effect.map(full.overview(input, client), (overview) => ({
        ...overview,
        hosts: overview.hosts.map((host) => ({ ...host, report: host.report && reportOf(host.report) }))
      })),
    describe: (input, client) => Effect.map(full.describe(input, client), descriptionOf),
    executions: (input, client) =>
      input.cause === undefined || isIdOfCause(input.cause)
        ? Effect.map(full.executions(input, client), (page) => ({ ...page, items: page.items.map(summaryOf) }))
        : Effect.fail(searchRefused),
    execution: (input, client) =>
      Effect.map(full.execution(input, client), (execution) => ({
        ...summaryOf(execution),
        timeline: { ...execution.timeline, items: execution.timeline.items.map(spanOf) }
      }))
  }
  const handlerOf = (name: Name) => (input: never, client: Client) => {
    const handler = seesAll(client) ? full[name] : masked[name] ?? full[name]
    const answer: Effect.Effect<unknown, Failure, Scope> = handler(input, client)
    return Effect.provideService(answer, IsMasked, !seesAll(client))
  }
  const names = Object.keys(full) as ReadonlyArray<Name> // they are those of routes
  return { ...admin, handlers: Object.fromEntries(names.map((name) => [name, handlerOf(name)])) }
}

/** A backup has all data. */
const seesAll = ({ token: { grants } }: Client): boolean =>
  permits(grants, "write", "") || permits(grants, "backup", "")

const reportOf = (report: HostReport): HostReport => {
  const troubleOf = (one: HostReport["stuck"][number]) => isUndescribed(one.type) ? { ...one, reason: hidden } : one
  const groups = report.causes.groups.map((group) =>
    group.trouble === "dead letter" || group.trouble === "defect" ? group : { ...group, cause: hidden }
  )
  return {
    ...report,
    stuck: report.stuck.map(troubleOf),
    slow: report.slow.map(troubleOf),
    causes: { ...report.causes, groups }
  }
}

/** The revision is a hash of the state, against which a guess could be checked. */
const descriptionOf = ({ activity, ...actor }: Description): Description => ({
  ...actor,
  revision: "",
  activity: activity !== null && isUndescribed(actor.type)
    ? { ...activity, troubles: activity.troubles.map((one) => ({ ...one, reason: hidden })) }
    : activity
})

const summaryOf = <S extends ExecutionSummary>(summary: S): S =>
  summary.cause === null || summary.failureKind === "defect" ? summary : { ...summary, cause: hidden }

const spanOf = (span: Span): Span =>
  span.kind === "patch" || span.kind === "resume" || (span.json ?? span.detail) === null
    ? span
    : { ...span, json: null, detail: hidden }
