/** What a node makes of its settings. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { type Plan, planOf, sentenceOf } from "synod/cluster/internal/settings/plan"
import { names, variableOf, type Variables, variables } from "synod/cluster/internal/settings/settings"
import { ActorNode } from "synod/durable"
import { afterEach, vi } from "vitest"

const plan = (given: Variables, options: ActorNode.Settings = {}) => planOf(options, given, { freshName: "pod-1" })
const problems = (result: Plan | ActorNode.InvalidSettings) => "problems" in result ? result.problems : []

const raft = { SYNOD_ID: "b", SYNOD_PEERS: "a=a.example:7000,\n b=b.example:7001", SYNOD_SECRET: "s-0123456789abcdef" }
const postgres = { SYNOD_POSTGRES_URL: "postgres://app@db.example/bank", SYNOD_SECRET: "s-0123456789abcdef" }

describe("the plan of a node", () => {
  afterEach(() => void vi.unstubAllEnvs())

  it("is a single node without a port, a member, or a host with a new name", () => {
    expect(plan({})).toEqual({ id: "a", cluster: "synod", store: { _tag: "Single", data: "data" } })
    expect(plan({ ...raft, SYNOD_JOIN: "false" })).toMatchObject({
      store: { _tag: "Raft", nodes: ["a", "b"], joins: false },
      tcp: { listen: { host: "0.0.0.0", port: 7001 }, secret: "s-0123456789abcdef" }
    })
    expect(plan(postgres)).toMatchObject({ id: "pod-1", tcp: { listen: { host: "0.0.0.0", port: 0 } } })
    expect(plan({ ...postgres, SYNOD_ADVERTISE: "[fd00::1]:7000" })).toMatchObject({
      tcp: { listen: { host: "::", port: 7000 }, peers: { "pod-1": { host: "fd00::1", port: 7000 } } }
    })
  })

  it("prefers an option to its variable", () => {
    expect(plan(raft, { id: "a", secret: Redacted.make("t-0123456789abcdef"), peers: { a: "127.0.0.1:1" } }))
      .toMatchObject({ id: "a", tcp: { secret: "t-0123456789abcdef", listen: { host: "127.0.0.1", port: 1 } } })
  })

  it("is refused for each part of the settings of a cluster, and for each empty setting", () => {
    for (const whole of [raft, postgres]) {
      for (const name of Object.keys(whole)) {
        expect(problems(plan({ ...whole, [name]: undefined })).join()).toContain(name)
      }
    }
    for (const name of names) {
      expect(problems(plan({ [variableOf(name)]: " " }))).toEqual([expect.stringContaining("is empty")])
      expect(problems(plan({}, { [name]: "" }))).toEqual([expect.stringContaining(`the option ${name} is empty`)])
    }
  })

  it.each<[Variables, string]>([
    [{ ...raft, ...postgres }, "SYNOD_POSTGRES_URL and SYNOD_PEERS exclude each other"],
    [{ ...postgres, SYNOD_DATA: "/data" }, "exclude each other"],
    [{ ...postgres, SYNOD_POSTGRES_URL: "$(DATABASE_URL)" }, "must begin with postgres://"],
    [{ ...postgres, SYNOD_ADVERTISE: "0.0.0.0:7000" }, "that other nodes can reach"],
    [{ ...raft, SYNOD_ID: "c" }, "\"c\" is not among a, b"],
    [{ ...raft, SYNOD_PEERS: "a,b" }, "takes id=host:port"],
    [{ ...raft, SYNOD_JOIN: "no" }, "true or false"],
    [{ ...raft, SYNOD_LISTEN: "0.0.0.0:0" }, "port 0"],
    [{ ...raft, SYNOD_MEMBER_KEY_FILE: "key.pem" }, "SYNOD_MEMBER_CA_FILE"],
    [{ SYNOD_ID: "a", SYNOD_PEERS: "a=127.0.0.1:1", SYNOD_LISTEN: "0.0.0.0:1" }, "SYNOD_SECRET is missing"],
    [{ SYNOD_JOIN: "true" }, "SYNOD_PEERS is missing"],
    [{ SYNOD_PARTITIONS: "2000" }, "from 1 to 1024"],
    [{ SYNOD_HTTP: "8080" }, "takes host:port"],
    [{ SYNOD_HTTP: "0.0.0.0:8080", SYNOD_INSECURE_PLAIN_HTTP: "true" }, "SYNOD_TOKENS or SYNOD_TOKENS_FILE is missing"],
    [{ ...raft, SYNOD_SECRET: "short" }, "openssl rand -hex 32"]
  ])("is refused for %j", (given, text) => {
    expect(problems(plan(given))).toEqual([expect.stringContaining(text)])
  })

  it("lists all that is missing at once", () => {
    expect(problems(plan({ SYNOD_PEERS: raft.SYNOD_PEERS, SYNOD_HTTP: "0.0.0.0:80" }))).toHaveLength(4)
  })

  it("finds an empty or a misspelt variable in the environment, and accepts those of Kubernetes", async () => {
    const given = { SYNOD_DATA: "", SYNOD_POSTGRES_URI: "x", SYNOD_PORT: "tcp://x:1", SYNOD_HTTP_SERVICE_HOST: "x" }
    for (const [name, value] of Object.entries(given)) vi.stubEnv(name, value)
    expect(problems(plan(await Effect.runPromise(variables)))).toEqual([
      expect.stringContaining("SYNOD_DATA is empty"),
      expect.stringContaining("there is no setting SYNOD_POSTGRES_URI;")
    ])
  })

  it("refuses a misspelt option, also one without a value", () => {
    expect(() => ActorNode.layer([], { postgresURL: undefined } as ActorNode.Options)).toThrow(
      /no option "postgresURL"/
    )
  })

  it("reaches nothing real from a simulation", () => {
    const place = { simulated: "b" }
    expect(planOf({ peers: raft.SYNOD_PEERS, http: "127.0.0.1:80" }, {}, place))
      .toMatchObject({ id: "b", store: { nodes: ["a", "b"] }, tcp: undefined, http: undefined })
    expect(problems(planOf({ postgresUrl: postgres.SYNOD_POSTGRES_URL }, {}, place))).toHaveLength(1)
  })

  it("is described without a password", () => {
    const said = (rest: string) =>
      sentenceOf(plan({ ...postgres, SYNOD_POSTGRES_URL: `postgres://${rest}` }) as Plan, String)
    expect(said("app:hunter@db:5432/bank?ssl=true")).toContain(
      "PostgreSQL at db:5432/bank, in the schema synod_actors;"
    )
    for (const rest of ["app:a@hunter@db/x", "app:hunter?@db/x", "db/x?password=a@hunter", "db?password=hunter"]) {
      expect(said(rest)).not.toContain("hunter")
    }
  })
})
