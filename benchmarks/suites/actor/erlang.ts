/**
 * Erlang as a peer: benchmarks/erlang/bench.erl speaks the worker's line protocol on one scheduler.
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { spawnSync } from "node:child_process"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { root } from "../../harness/Checkout.js"
import type { Implementation } from "../../harness/Suite.js"

const isInstalled = (): boolean =>
  spawnSync("erl", ["-version"]).error === undefined && spawnSync("erlc", ["--version"]).error === undefined

/** "25" of Erlang/OTP 25; empty if it is not installed. */
const release = (): string => {
  const asked = ["-noshell", "-eval", "io:put_chars(erlang:system_info(otp_release)), halt()."]
  const { error, stdout } = spawnSync("erl", asked, { encoding: "utf8" })
  return error === undefined ? stdout.trim() : ""
}

let version: string | undefined

/** The arguments of a node that starts a second one. Only that one listens. */
const distribution = (): ReadonlyArray<string> => {
  const cookie = Effect.runSync(Random.nextIntBetween(0, 2 ** 52, { halfOpen: true }))
  const port = Effect.runSync(Random.nextIntBetween(10_000, 32_000, { halfOpen: true }))
  return `-name client@127.0.0.1 -setcookie c${cookie} -dist_listen false -start_epmd false -erl_epmd_port ${port}`
    .split(" ")
}

export const erlang = (workload: string): Implementation => ({
  name: "Erlang/OTP",
  role: "external",
  peer: "erlang",
  get version() {
    return version ??= release()
  },
  requires: { installed: isInstalled, hint: "erl is not installed (Debian: erlang-base)" },
  command: () => {
    const out = join(root, "build", "erlang")
    mkdirSync(out, { recursive: true })
    const sources = ["bench.erl", "remote.erl"].map((file) => join(root, "benchmarks", "erlang", file))
    const compiled = spawnSync("erlc", ["-o", out, ...sources], { encoding: "utf8" })
    if (compiled.status !== 0) throw new Error(`erlc: ${compiled.stdout}${compiled.stderr}`)
    const nodes = workload.startsWith("remote") ? distribution() : []
    return ["erl", "-noshell", "+S", "1:1", ...nodes, "-pa", out, "-s", "bench", "main", workload]
  },
  start: () => Promise.reject(new Error("Erlang runs as a program of its own"))
})
