/** Settings in the forms in which people and tools write them. */
import { ConfigProvider, Effect, Logger, Redacted, Stream } from "effect"
import { homedir } from "node:os"
import process from "node:process"
import { choosePlan } from "synod/cluster/internal/settings/choosePlan"
import type { Settings } from "synod/cluster/internal/settings/settings"
import { ActorArchive, ActorNode } from "synod/durable"
import { chooseSchema, ownNode, storeOn } from "synod/durable/actors/internal/actor-node/store"
import { add, Counter } from "./support.js"

export type Environment = Record<string, string>

const path = (name: string) => `${homedir()}/no such folder of synod/${name}`

const common = {
  SYNOD_ID: "Node-a",
  SYNOD_CLUSTER: "Bank",
  SYNOD_SECRET: "shared-0123456789abcdef",
  SYNOD_LISTEN: "127.0.0.1:7001",
  SYNOD_PARTITIONS: "12",
  SYNOD_HTTP: "127.0.0.1:8080"
}

const member = { ...common, SYNOD_DATA: path("data"), SYNOD_PEERS: "Node-a=127.0.0.1:7001,b=[::1]:7002" }

/** Together, these nodes have every setting. Each has a value that differs from its default. */
export const nodes: ReadonlyArray<Environment> = [
  {
    ...member,
    SYNOD_JOIN: "true",
    SYNOD_CREATE: "false",
    SYNOD_LOST_AFTER: "10s",
    SYNOD_HANDOVER_TIMEOUT: "30s",
    SYNOD_RELEASE: "3f2a9c1",
    SYNOD_ALGORITHM: "multi-paxos",
    SYNOD_TOKENS: `[{"name":"operator","token":"a-token-of-this-test","grants":[]}]`,
    ...Object.fromEntries(
      ["MEMBER_CERT", "MEMBER_KEY", "MEMBER_CA", "TLS_CERT", "TLS_KEY", "TLS_CLIENT_CA"]
        .map((name) => [`SYNOD_${name}_FILE`, path(name)])
    )
  },
  {
    ...member,
    SYNOD_PEERS: `${member.SYNOD_PEERS},c=127.0.0.1:7003,d=127.0.0.1:7004`,
    SYNOD_ALGORITHM: "pbft",
    SYNOD_PBFT_KEY_FILE: path("a.key"),
    SYNOD_PBFT_PUBLIC_KEYS: path("keys"),
    SYNOD_INSECURE_PLAIN_MESSAGES: "true",
    SYNOD_INSECURE_PLAIN_HTTP: "true"
  },
  {
    ...common,
    SYNOD_POSTGRES_URL: "postgres://app:pa$word@127.0.0.1/bank",
    SYNOD_POSTGRES_SCHEMA: "Bank",
    SYNOD_ADVERTISE: "127.0.0.1:7003",
    SYNOD_TOKENS_FILE: path("tokens.json")
  },
  {
    SYNOD_ID: "Node-a",
    SYNOD_SECRET: "shared-0123456789abcdef",
    SYNOD_POSTGRES_URL: "postgres://app@127.0.0.1/bank",
    SYNOD_POSTGRES_CONNECTIONS: "12",
    SYNOD_NETWORK: "postgres"
  }
]

/** Runs an effect with these variables. Returns its result or the message of its error, and its warnings. */
export const withVariables = async <A>(variables: Environment, effect: Effect.Effect<A, Error>) => {
  const warnings: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => {
    if (logLevel === "Warn") warnings.push(String(message))
  })
  const before = { ...process.env }
  Object.assign(process.env, variables)
  try {
    const result = await effect.pipe(
      Effect.catch(({ message }) => Effect.succeed(message)),
      // the default provider reads the environment only once
      Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv()),
      Effect.provide(Logger.layer([logger])),
      Effect.runPromise
    )
    return { result, warnings }
  } finally {
    for (const name of Object.keys(variables)) delete process.env[name]
    Object.assign(process.env, before)
  }
}

/** Returns the plan of a node, with its URL readable, or its refusal. It connects to no database. */
export const planWith = (variables: Environment, options: Settings = {}) =>
  withVariables(
    variables,
    Effect.map(
      choosePlan(options, (_, plan) => Effect.succeed(plan)),
      (plan) => ({ ...plan, url: plan.store._tag === "Postgres" && Redacted.value(plan.store.url) })
    )
  )

/** Creates a store and runs no host, as a first start or a restore does that is killed at once. */
export const withStore = (variables: Environment, options: Settings = {}) =>
  withVariables(
    variables,
    choosePlan(options, chooseSchema).pipe(
      Effect.flatMap((plan) => ownNode({ ...plan, isRestoring: true })),
      Effect.flatMap((node) => storeOn(node, 1)),
      Effect.asVoid,
      Effect.scoped
    )
  )

/** Starts a node, adds 1 to a counter, and stops. The result is the count, or the refusal. */
export const countWith = (variables: Environment, options: ActorNode.Options = {}) =>
  withVariables(
    variables,
    Effect.provide(add(), ActorNode.layer([Counter], { partitions: 1, timeout: "1 minute", ...options }))
  )

/** Returns the backup of a new store in this folder, in which the count is 1. */
export const backUp = async (data: string) => {
  const program = Effect.andThen(add(), Stream.runCollect(ActorArchive.backupStream()))
  const node = ActorNode.layer([Counter], { data, partitions: 1, timeout: "1 minute" })
  const { result } = await withVariables({}, Effect.provide(program, node))
  return Buffer.concat([...result as Iterable<Uint8Array>])
}
