/** Probes, metrics, members, the overview and backups cover all services of a node. */
import { Effect, Layer, Option } from "effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { FailureDetector, KeyValue, MutualExclusion, ReplicatedStateMachine, Storage } from "synod/cluster"
import { ActorArchive } from "synod/durable"
import { describe, expect, it, onTestFinished } from "vitest"
import { call, refusal } from "../../../cli/support.js"
import { addresses, folder } from "../actor-node/live.js"
import { ask } from "../bank.js"
import { Account, Deposit } from "./served.js"
import { actors, counting, halt, machines, soon, start, startReady, Total } from "./services.js"

const deposit = ask(Account, "ann", new Deposit({ amount: 1 }))

const label = String.raw`[a-zA-Z_]\w*="(?:[^"\\\n]|\\["\\n])*"`
const sample = new RegExp(
  String.raw`^([a-zA-Z_:][\w:]*)(?:\{(${label}(?:,${label})*)\})? ([-+]?[\d.e+-]+|NaN|[-+]Inf)$`
)

/** Reads Prometheus' text format. Each family has one head, its samples follow it, and no series appears twice. */
const seriesOf = (text: string): Record<string, number> => {
  const [families, series] = [new Set<string>(), new Map<string, number>()]
  let names: Array<string> = []
  expect(text.at(-1)).toBe("\n")
  for (const line of text.slice(0, -1).split("\n").filter((line) => !line.startsWith("# HELP "))) {
    const [, family, type] = /^# TYPE (\w+) (counter|gauge|histogram)$/.exec(line) ?? []
    if (family !== undefined) {
      expect(families.has(family), line).toBe(false)
      families.add(family)
      names = type === "histogram" ? ["bucket", "sum", "count"].map((part) => `${family}_${part}`) : [family]
      continue
    }
    const [, name, labels = "", value] = sample.exec(line) ?? []
    expect(names, line).toContain(name)
    const key = [name, ...(labels.match(new RegExp(label, "g")) ?? []).sort()].join(" ")
    expect(series.has(key), line).toBe(false)
    series.set(key, Number(value))
  }
  return Object.fromEntries(series)
}

describe("a node without durable actors", () => {
  it("is not ready while a service starts, and not live after one has halted", async () => {
    let open = () => {}
    const gate = new Promise<void>((resolve) => open = resolve)
    const storage = Layer.provide(
      Layer.effect(
        Storage.Storage,
        Effect.map(Storage.Storage, (disk) => ({
          ...disk,
          open: (options) => Effect.andThen(Effect.promise(() => gate), disk.open(options))
        }))
      ),
      Storage.layerMemory
    )
    const a = await start(Layer.merge(KeyValue.layer, Total.layer), { storage })
    onTestFinished(() => open())
    await soon(async () => (await a.send("/api/overview").catch(() => undefined))?.body.services).toMatchObject(
      ["key-value", "total"].map((name) => ({ name, isReady: false, problems: ["it is starting"] }))
    )
    expect([await a.probe("/healthz"), await a.probe("/readyz")]).toEqual([200, 503])
    expect(await a.send("/api/dead-letters")).toMatchObject({
      status: 503,
      body: { message: expect.stringContaining("no durable actors") }
    })
    open()
    await a.ready()

    await a.run(halt)
    await soon(() => a.probe("/healthz")).toBe(503)
    expect(await a.probe("/readyz")).toBe(503)
    const { status, stdout } = await a.synod("status")
    expect(status).toBe(1)
    expect(stdout).toMatch(/\n +key-value +ready +a +replicated +-\n +total +halted +none .*its disk is gone/)
    expect(seriesOf((await a.send("/metrics")).body)).toMatchObject({
      "synod_actors node=\"a\"": 0,
      "synod_node_ready node=\"a\"": 0,
      "synod_service_ready node=\"a\" service=\"key-value\"": 1,
      "synod_service_ready node=\"a\" service=\"total\"": 0
    })
  })

  it("changes the members of all its machines, and is not ready without a majority", async () => {
    const peers = await addresses("a", "b")
    const a = await startReady(machines, { id: "a", peers: { a: peers["a"]! } })
    const healthy = await a.synod("status", "--json")
    expect(healthy).toMatchObject({ status: 0, stderr: "" })
    expect(JSON.parse(healthy.stdout)).toMatchObject({
      problems: [],
      deadLetters: null,
      hosts: [],
      services: ["key-value", "locks", "total"].map((name) => ({ name, isReady: true, replica: { leader: "a" } }))
    })
    const members = async () => (await a.send("/api/overview")).body.services.map((one) => one.replica.members.join())
    expect((await a.synod("add", "typo")).stdout).toMatch(/^typo was added/)
    expect((await a.synod("members")).stdout).toMatch(/^NODE.*\na +voter +yes +yes +0\ntypo +learner +no +no +\d+\n$/)
    expect((await a.synod("remove", "typo")).stdout).toMatch(/^typo was removed/)
    expect(await members()).toEqual(["a", "a", "a"])
    await a.synod("add", "typo")
    const b = await startReady(machines, { id: "b", peers, join: true })
    await soon(async () => (await a.synod("replace", "typo", "b")).stdout).toMatch(/^b votes, and typo was/)
    expect(await members()).toEqual(["a,b", "a,b", "a,b"])
    expect(a.log).toContain(`synod: add the member {"node":"typo"}, by admin: done`)

    await b.stop()
    await soon(() => a.probe("/readyz")).toBe(503)
    expect(await a.probe("/healthz")).toBe(200)
    const { status, stdout } = await a.synod("status")
    expect(status).toBe(1)
    expect(stdout).toMatch(/^a runs 3 services, and no durable actors\./)
    expect(stdout).toContain("the voter b is not connected: 1 of 2 are, and the cluster needs 2")
    expect(stdout).toMatch(/\n +\S+ +not ready +none +replicated +\w+/)
  })

  it("says that it has none, and names its services when it refuses a backup of only actors", async () => {
    const a = await startReady(machines)
    for (const words of ["list Account", "describe Account ann", "pause Account ann", "dead-letters", "unseal"]) {
      expect(refusal(await a.synod(...words.split(" ")))).toMatch(/this node runs no durable actors$/)
    }
    const file = join(folder(), "file")
    expect(refusal(await a.synod("backup", file, "--actors-only"))).toMatch(
      /no durable actors.*services: key-value, locks, total$/
    )
    expect(existsSync(file)).toBe(false)
  })

  it("is backed up and restored without them", async () => {
    const [a, root] = [await startReady(machines), folder()]
    await a.run(KeyValue.put("colour", "blue"))
    expect((await a.synod("backup", join(root, "file"))).stdout).toMatch(/key-value: term \d+, revision 1\n/)
    const restore = (...words) => call(["admin", "restore", join(root, "file"), "--data", join(root, "data"), ...words])
    expect(refusal(await restore("--store", "disk"))).toContain("--store is only for `synod node`")
    expect(await restore()).toMatchObject({ status: 0 })
    const restored = await startReady(machines, { data: join(root, "data") })
    expect(await restored.run(KeyValue.get("colour"))).toEqual(Option.some("blue"))
  })

  it("lists members that have no replicas", async () => {
    const peers = await addresses("a", "b")
    const a = await startReady(MutualExclusion.layerRicartAgrawala(), { id: "a", peers })
    expect((await a.synod("members")).stdout).toMatch(/\nb +\w+ +no +no +-\n.*SYNOD_PEERS alone names its members.*\n$/)
    expect(refusal(await a.synod("add", "c"))).toContain("SYNOD_PEERS")
    expect(await a.synod("status")).toMatchObject({
      status: 1,
      stdout: expect.stringContaining("member b is not connected"),
      stderr: expect.stringContaining("it does not run at b")
    })
    await startReady(MutualExclusion.layerRicartAgrawala(), { id: "b", peers })
    await soon(() => a.synod("status")).toMatchObject({ status: 0 })
  })
})

describe("a node with durable actors and other services", () => {
  const app = Layer.merge(machines, actors)

  it("reports all of them, and keeps the series and the log lines of 0.4.0", async () => {
    // this machine has the name of another service, which must not repeat a series
    const namesake = ReplicatedStateMachine.Tag()("failure detector", counting).layer
    const a = await startReady(Layer.mergeAll(app, namesake, FailureDetector.layerTimeout()))
    await a.run(deposit)
    const { status, stdout } = await a.synod("status")
    expect(status).toBe(0)
    expect(stdout).toMatch(
      /^a sees 1 host.*\nLast complete backup: none.\n\nServices\n.*\n +durable actors +ready +a +actor store +-\n +failure/
    )
    expect(stdout).toMatch(/\nHosts\n/)
    expect(seriesOf((await a.send("/metrics")).body)).toMatchObject({
      "synod_has_leader": 1,
      "synod_role role=\"leader\"": 1,
      "synod_durable_ready node=\"a\"": 1,
      "synod_node_ready node=\"a\"": 1,
      "synod_service_ready node=\"a\" service=\"durable actors\"": 1,
      "synod_role role=\"leader\" service=\"locks\"": 1
    })
    await a.send("/api/members/remove", { node: "nobody" })
    expect(a.log).toContain(`durable actors: remove the member {"node":"nobody"}, by admin: nothing to do`)
  })

  it("names what a backup of only actors does not hold, and those services begin empty after a restore", async () => {
    const [a, root] = [await startReady(app), folder()]
    await a.run(Effect.andThen(deposit, KeyValue.put("colour", "blue")))
    const [file, data] = [join(root, "file"), join(root, "data")]
    const warning = /no data of these services: key-value, locks, total\. .*begin empty.*fencing tokens/
    const warnings = () => a.log.filter((line) => warning.test(line))
    expect((await a.synod("backup", file, "--actors-only")).stdout).toMatch(warning)
    expect(warnings()).toHaveLength(1)
    await a.run(ActorArchive.backupFile(file))
    expect(warnings()).toHaveLength(2)
    await a.stop()
    expect((await call(["admin", "verify", file])).stdout).toMatch(warning)
    expect(JSON.parse((await call(["admin", "verify", file, "--json"])).stdout).omitted).toEqual(
      ["key-value", "locks", "total"]
    )
    expect((await call(["admin", "restore", file, "--data", data, "--cluster", "second"])).stdout).toMatch(warning)
    const restored = await startReady(app, { data, cluster: "second" })
    expect(await restored.run(Effect.all([deposit, KeyValue.get("colour")]))).toEqual([2, Option.none()])
  })

  it("seals its store for a move only if the operator accepts that the others stay behind", async () => {
    const a = await startReady(app)
    const file = join(folder(), "file")
    await a.run(deposit)
    expect(refusal(await a.synod("backup", file, "--seal"))).toMatch(
      /not sealed.*key-value, locks, total.*--actors-only/
    )
    expect(await a.run(Effect.flip(ActorArchive.backupFile(file, { seal: true })))).toMatchObject({ reason: "InUse" })
    expect(existsSync(file)).toBe(false)
    expect(await a.run(deposit)).toBe(2)
    expect((await a.synod("backup", file, "--seal", "--actors-only")).stdout).toMatch(/WARNING.*locks.*\n.*is sealed/)
    expect(await a.run(ActorArchive.unseal)).toBe(true)
  })
})
