/** The examples for systemd and Kubernetes, as far as this machine can run them. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawn, spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { complete, type ConfigFile } from "synod/server/config"
import * as yaml from "yaml"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { eventually, temporaryFolder } from "./cluster.js"
import { buildFirst, built, run } from "./support.js"

const example = (name: string) =>
  readFileSync(fileURLToPath(new URL(`../../examples/${name}`, import.meta.url)), "utf8")

const manifests = yaml.parseAllDocuments(example("kubernetes.yaml")).map((one) => one.toJS() as Record<string, never>)
const { spec } = manifests.find(({ kind }) => kind === "StatefulSet")! as never as {
  readonly spec: {
    readonly replicas: number
    readonly serviceName: string
    readonly template: {
      readonly spec: { readonly containers: ReadonlyArray<{ readonly args: ReadonlyArray<string> }> }
    }
  }
}
const args = spec.template.spec.containers[0]!.args

const settings: Record<string, string> = manifests.find(({ metadata }) => metadata["name"] === "synod-config")!["data"]!
const content: ConfigFile = JSON.parse(settings["node.json"]!)

const can = (program: string, ...words: ReadonlyArray<string>) => spawnSync(program, words).status === 0
const hasNamespaces = can("unshare", "-p", "-f", "-m", "--mount-proc", "true")
const hasSystemd = can("systemd-analyze", "--version")

it("the members of the StatefulSet have the names of the pods", async () => {
  const option = (name: string) => args.find((word) => word.startsWith(`--${name}=`))!.slice(name.length + 3)
  for (let i = 0; i < spec.replicas; i++) {
    const id = option("id").replace("$(POD)", `synod-${i}`)
    const given = { id, listen: option("listen"), peers: option("peers"), http: option("http"), data: option("data") }
    const config = await Effect.runPromise(
      complete(given, { name: option("config"), content }, { SYNOD_SECRET: "s-0123456789abcdef", SYNOD_TOKENS: "[]" })
    )
    assert.strictEqual(Object.keys(config.peers).length, spec.replicas)
    assert.strictEqual(config.peers[id]!.host, `${id}.${spec.serviceName}`)
  }
})

describe.skipIf(!hasSystemd)(`the unit${hasSystemd ? "" : " (skipped: no systemd-analyze here)"}`, () => {
  it.live("is accepted by systemd", () =>
    Effect.gen(function*() {
      const file = join(yield* temporaryFolder, "synod.service")
      // systemd looks for the program
      writeFileSync(file, example("synod.service").replace("/usr/bin/synod", process.execPath))
      const { status, stderr } = yield* Effect.promise(() => run("systemd-analyze", ["verify", "--man=no", file]))
      assert.deepEqual([status, stderr.split("\n").filter((line) => line.includes("synod.service"))], [0, []])
    }))
})

describe.skipIf(!hasNamespaces)(`a container${hasNamespaces ? "" : " (skipped: no namespaces here)"}`, () => {
  buildFirst()

  it.live(
    "with a read-only root runs a node as its first process, which stops on SIGTERM",
    () =>
      Effect.gen(function*() {
        const data = join(yield* temporaryFolder, "data")
        mkdirSync(data)
        const [members, http] = yield* Effect.promise(() => Promise.all([freePort(), freePort()]))
        const words = args.filter((word) => !word.startsWith("--config=")).map((word) =>
          word.replace("$(POD)", "synod-0").replace(/^--peers=.*/, `--peers=synod-0=127.0.0.1:${members}`)
            .replace("0.0.0.0:7101", `127.0.0.1:${members}`).replace("0.0.0.0:8101", `127.0.0.1:${http}`)
            .replace("/data/", `${data}/`)
        )
        const script = `mount --make-rprivate / && mount --bind ${data} ${data} && mount -o remount,bind,ro / && ` +
          `! touch ${data}.txt 2>/dev/null && exec "$@"`
        const child = spawn(
          "unshare",
          [
            "-p",
            "-f",
            "-m",
            "--mount-proc",
            "--kill-child",
            "sh",
            "-c",
            script,
            "sh",
            process.execPath,
            built,
            ...words
          ],
          {
            // unlike the manifest's node, this one listens on loopback, so it saves a token
            env: {
              ...process.env,
              SYNOD_CREATE: "true",
              SYNOD_SECRET: "the secret of the manifest",
              XDG_STATE_HOME: data
            },
            stdio: ["ignore", "ignore", "pipe"]
          }
        )
        yield* Effect.addFinalizer(() => Effect.sync(() => child.kill("SIGKILL")))
        let shown = ""
        child.stderr.setEncoding("utf8").on("data", (text: string) => {
          shown += text
        })
        const ended = new Promise<number | null>((resolve) => void child.once("exit", resolve))
        const isReady = Effect.promise(() =>
          fetch(`http://127.0.0.1:${http}/health/ready`).then(
            ({ status }) => status === 200,
            () => child.exitCode !== null
          )
        )
        yield* eventually(isReady)
        assert.isNull(child.exitCode, shown)
        const [first] = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8").trim().split(" ")
        process.kill(Number(first), "SIGTERM")
        assert.strictEqual(
          yield* Effect.promise(() => ended),
          0,
          shown
        )
        assert.include(shown, "SIGTERM: synod-0 answers the requests in flight, and stops")
        assert.isTrue(existsSync(join(data, "member")) && readdirSync(join(data, "member")).length > 0)
      })
  )
})
