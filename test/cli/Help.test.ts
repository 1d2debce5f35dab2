/** The help texts of the commands. */
import { describe, expect, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { adminOf } from "synod/cli/Admin"
import { benchCommand } from "synod/cli/Bench"
import { checkOf } from "synod/cli/Check"
import { checkHistory } from "synod/cli/CheckHistory"
import { demo } from "synod/cli/Demo"
import { graph } from "synod/cli/Graph"
import * as Help from "synod/cli/internal/arguments/help"
import { nearest } from "synod/cli/internal/arguments/nearest"
import { chooser } from "synod/cli/internal/models/modelOptions"
import { node } from "synod/cli/Node"
import { replay } from "synod/cli/Replay"
import { shrink } from "synod/cli/Shrink"
import { sort } from "synod/cli/Sort"
import { theory } from "synod/cli/Theory"
import { entries } from "synod/lab/catalogue/Catalog"
import { call } from "./support.js"

const widest = (text: string) => Math.max(...text.split("\n").map((line) => line.length))
const models = { entries, own: undefined }
const checkHelp = (model?: string) => Help.ofCommand(checkOf(models), chooser(models), model)

it("the help of synod begins with the version and the description of the package, and with the bank", async () => {
  const { description, version } = JSON.parse(readFileSync("package.json", "utf8"))
  const { stdout } = await call(["--help"])
  expect(stdout.split("\n\n")[0]!.replaceAll("\n", " ")).toBe(`synod ${version} ${description}`)
  expect(stdout).toContain("Try Synod\n  demo bank ")
  expect(stdout).toContain("Operate your application\n  admin ")
  expect(widest(stdout)).toBeLessThanOrEqual(80)
})

describe("the help of a command", () => {
  it.each([adminOf([]), benchCommand, checkHistory, demo, graph, node, replay, shrink, sort, theory])(
    "fits 80 columns: $name",
    (command) => expect(widest(Help.ofCommand(command))).toBeLessThanOrEqual(80)
  )

  it("has each option once", () => {
    const text = Help.ofCommand(sort)
    expect(text).toContain("Usage: synod sort [OPTIONS]")
    const options = text.match(/^ {2}-.*?(?= {2}|$)/gm)
    expect(options).toContain("  --input text")
    expect(new Set(options).size).toBe(options!.length)
  })

  it("lists the models, without the parameters of each", () => {
    const text = checkHelp()
    expect(widest(text)).toBeLessThanOrEqual(80)
    expect(text).toContain("  raft ")
    expect(text).toContain("--workers")
    expect(text).not.toContain("  --vote-lease WORD")
  })

  it("shows the parameters and the planted bugs of the given model", () => {
    const text = checkHelp("raft")
    expect(widest(text)).toBeLessThanOrEqual(80)
    expect(text).toContain("Usage: synod check raft [OPTIONS]")
    expect(text).toContain("--vote-lease WORD")
    expect(text).toContain("R2-hasty-vote")
    expect(text).toContain("--workers")
    expect(text).not.toContain("--max-ballot")
  })
})

it("suggests only names that differ in a few characters", () => {
  expect(nearest("rafft", ["paxos", "raft", "raft-members"])).toBe("raft")
  expect(nearest("--workres", ["--walks", "--workers"])).toBe("--workers")
  expect(nearest("zookeeper", ["paxos", "raft"])).toBeUndefined()
})
