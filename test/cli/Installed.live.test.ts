/** The command runs on the library of its package, and on the Effect that is installed beside it. */
import { expect, it, onTestFinished } from "@effect/vitest"
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import process from "node:process"
import { packages, repository } from "../repository.js"
import { buildFirst, built, refusal, run } from "./support.js"

buildFirst()

/** Returns a function that runs a copy of the command, which finds only these packages. */
const installedWith = (folders: Record<string, string>) => {
  const home = mkdtempSync(join(tmpdir(), "synod-installed-"))
  onTestFinished(() => rmSync(home, { recursive: true, force: true }))
  cpSync(join(dirname(built), ".."), join(home, "dist"), {
    recursive: true,
    filter: (file) => !/\.(map|ts)$/.test(file)
  })
  writeFileSync(join(home, "package.json"), JSON.stringify({ type: "module" }))
  mkdirSync(join(home, "node_modules"))
  for (const [name, folder] of Object.entries(folders)) symlinkSync(folder, join(home, "node_modules", name))
  return (...words: Array<string>) => run(process.execPath, [join(home, "dist", "cli", "main.js"), ...words])
}

it("the command has no copy of the library or of a package", ({ skip }) => {
  skip(!existsSync(`${built}.map`), "only `npm run build` writes the command apart from the library")
  const sources = readdirSync(dirname(built)).filter((name) => name.endsWith(".map"))
    .flatMap((name) => JSON.parse(readFileSync(join(dirname(built), name), "utf8")).sources)
  expect(sources).toContain("../../src/cli/main.ts")
  expect(sources.filter((source) => /node_modules|\/(Raft|Actor|DurableActor|Checker)\.ts$/.test(source))).toEqual([])
})

it("without Effect it shows its help, and each command says what to install", async () => {
  const synod = installedWith({})
  expect(await synod("--help")).toMatchObject({ status: 0, stdout: expect.stringContaining("Usage: synod COMMAND") })
  expect(refusal(await synod("check", "paxos"))).toMatch(/^synod: .*npm install effect$/)
})

it("a command names the package that only it needs", async () => {
  const synod = installedWith({
    effect: join(packages, "effect"),
    "crc-32": join(repository, "node_modules", "crc-32")
  })
  expect(refusal(await synod("admin", "--help"))).toMatch(/^synod: .*npm install @effect\/platform-node$/)
})

it("it refuses an Effect that is too old", async () => {
  const effect = mkdtempSync(join(tmpdir(), "synod-effect-"))
  onTestFinished(() => rmSync(effect, { recursive: true }))
  const exports = { "./Effect": "./Effect.js" }
  writeFileSync(join(effect, "package.json"), JSON.stringify({ name: "effect", type: "module", exports }))
  writeFileSync(join(effect, "Effect.js"), "export const fork = () => {}")
  const synod = installedWith({ effect })
  expect(refusal(await synod("check", "paxos"))).toMatch(/^synod: this command needs Effect 4, .*npm install effect@4$/)
})
