/** The HttpApi of the exposed types, and its OpenAPI document. */
import * as OpenApi from "effect/http-api/OpenApi"
import * as Schema from "effect/Schema"
import type { Exposed, ExposedMessage } from "../../../../actor/declare/internal/exposed.js"
import type { Json } from "../../../../actor/declare/internal/json.js"
import { isNotFinite } from "../../../../actor/declare/internal/jsonNumbers.js"
import type { Endpoint } from "../../../../cluster/http/Endpoints.js"
import * as HttpApis from "../../../../cluster/http/HttpApis.js"
import { version } from "../../../../core/internal/version.js"
import { untyped } from "../../../../network/codec/tree/Schemas.js"
import { statuses } from "./responses.js"
import { escaped, headerNames } from "./wire.js"

type Named = readonly [name: string, Endpoint]

export const openApiOf = (exposed: ReadonlyArray<Exposed>): unknown => {
  const operationName = distinctNames()
  const groups = [
    ...exposed.map((one) => [one.name, [...endpointsOf(one)]] as const),
    ["synod/gateway", [["user", user]]] as const
  ]
  // the names of types and messages are any texts, so they are no keys here
  const endpoints = groups.flatMap(([group, named]) =>
    named.map(([name, endpoint]): Endpoint => ({
      ...endpoint,
      openApi: { ...endpoint.openApi, tags: [group], operationId: operationName(`${group}.${name}`) }
    }))
  )
  const document = documentOf(endpoints)
  return {
    ...document,
    tags: Array.from(new Set(groups.map(([name]) => name)), (name) => ({ name })),
    info: { title: "Durable actors", version },
    servers: [{ url: "." }], // it is also right under a prefix
    components: { ...document.components, securitySchemes: { token: { type: "http", scheme: "bearer" } } }
  }
}

/** Returns a function that adds a number to a name if it is taken. */
const distinctNames = () => {
  const taken = new Set<string>()
  return (wanted: string): string => {
    let name = wanted
    for (let n = 1; taken.has(name); n++) name = `${wanted}_${n}`
    taken.add(name)
    return name
  }
}

/** A number that is not finite would become `null`. */
const documentOf = (endpoints: ReadonlyArray<Endpoint>): OpenApi.OpenAPISpec =>
  JSON.parse(JSON.stringify(
    OpenApi.fromApi(HttpApis.make("gateway", { all: Object.fromEntries(endpoints.entries()) })),
    (_, value: unknown) => isNotFinite(value) ? undefined : value
  ))

const problem = Schema.Struct({
  _tag: Schema.Literals(["GatewayRefused", "Refused", "StepFailed", "OutcomeUnknown"]),
  reason: Schema.optionalKey(Schema.String),
  detail: Schema.optionalKey(Schema.String),
  retryAfter: Schema.optionalKey(Schema.Finite),
  isFull: Schema.optionalKey(Schema.Boolean)
})

const errors = [...new Set(Object.values(statuses))].filter((status) => status !== statuses.Declared)
  .map((status) => [status, problem] as const)

const parameter = (place: string, name: string, type: string, description: string) => ({
  in: place,
  name,
  required: place === "path",
  description,
  schema: { type }
})

const id = parameter("path", "id", "string", "The id of the actor")
const fields = parameter("query", "fields", "string", "The JSON that POST takes as its body")
const incremental = parameter("query", "incremental", "boolean", "Whether events follow the view, instead of views")

const ofCalls = [
  parameter("header", headerNames.key, "string", "Calls of one user with the same key are executed once"),
  parameter("header", headerNames.timeout, "number", "Milliseconds to wait for the actor")
]

const ofStreams = [
  parameter("query", "after", "integer", "The number of the last event that the client has"),
  parameter("header", "last-event-id", "integer", "Replaces after")
]

const operation = (summary: string, ...parameters: ReadonlyArray<object>) => ({
  summary,
  parameters,
  security: [{ token: [] }, {}]
})

const user: Endpoint = {
  method: "GET",
  path: "/user",
  success: Schema.Struct({ user: Schema.String }),
  errors,
  openApi: operation("Returns the id of the user")
}

const params = Schema.Struct({ id: Schema.String })

const stream = { method: "GET", params, success: "text/event-stream", errors } as const

function* endpointsOf({ event, messages, name }: Exposed): Iterable<Named> {
  const actor = `/${escaped(name)}/:id` as const
  for (const message of messages.values()) {
    yield* endpointsOfMessage(`${actor}/${escaped(message.tag)}`, message)
  }
  if (event === undefined) return
  yield ["events", { ...stream, path: `${actor}/events`, openApi: operation("Follows the events", id, ...ofStreams) }]
}

function* endpointsOfMessage(path: `/${string}`, exposed: ExposedMessage): Iterable<Named> {
  const { failure, isView, message, success, tag } = exposed
  const declared = failure.schema.ast._tag === Schema.Never.ast._tag
    ? []
    : [[statuses.Declared, Schema.TaggedStruct("Declared", { failure: describable(failure) })] as const]
  const call = { path, params, success: describable(success), errors: [...errors, ...declared] }
  const openApi = isView ? operation(`Reads ${tag}`, id) : operation(`Sends ${tag}`, id, ...ofCalls)
  yield [`send${tag}`, { ...call, method: "POST", payload: describable(message), openApi }]
  if (!isView) return
  yield [`read${tag}`, { ...call, method: "GET", openApi: operation(`Reads ${tag}`, id, fields) }]
  yield [`watch${tag}`, {
    ...stream,
    path: `${path}/watch`,
    openApi: operation(`Follows ${tag}`, id, fields, incremental)
  }]
}

/** Effect cannot describe some Schemas, such as a recursive one without an identifier. Those appear as any JSON. */
const describable = ({ schema }: Pick<Json, "schema">): Json["schema"] => {
  // Effect would describe a response without a body
  if (schema.ast._tag === Schema.Void.ast._tag) return untyped(Schema.Null)
  try {
    documentOf([{ ...user, errors: [], success: schema }])
    return schema
  } catch {
    return untyped(Schema.Unknown)
  }
}
