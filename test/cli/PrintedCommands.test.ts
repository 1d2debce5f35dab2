/** A command that Synod prints passes through a shell and the parser of `synod`, and still names the same thing. */
import { Result } from "effect"
import { execFileSync } from "node:child_process"
import { actorsOf } from "synod/cli/Actors"
import { causeLines } from "synod/cli/internal/actors/causes"
import { dueRow } from "synod/cli/internal/actors/dueRow"
import { sorted } from "synod/cli/internal/arguments/command"
import { replayLine } from "synod/cli/internal/simulate/tapes"
import { replay } from "synod/cli/Replay"
import { printedOptions } from "synod/cluster/input/printedCommand"
import { warnOfAbsentTask } from "synod/durable/actors/internal/reminders/cronTasks"
import { purgeCommandOf } from "synod/durable/workflows/internal/execution/marks"
import { describe, expect, it } from "vitest"

const names = [
  "plain",
  "-1StG_8",
  "--",
  "--help",
  "-h",
  "yes",
  "two words",
  `it's "$HOME" \`x\` \\ *!`,
  "a\nb\u202e",
  "~"
]

/** Returns the arguments and the options that `synod` reads from a line. It throws if the command refuses them. */
const parse = (line: string) => {
  const printed = execFileSync("bash", ["-c", `printf '%s\\0' ${line}`], { encoding: "utf8" })
  const [, name, ...words] = printed.split("\0").slice(0, -1)
  const command = name === "replay" ? replay : actorsOf(words)
  const given = Result.getOrThrowWith(sorted(name, command.described, words), ({ line }) => new Error(line))
  const options = Object.fromEntries(Array.from(given.options, ([option, [value]]) => [option, value]))
  Result.getOrThrowWith(command.read({ ...given, words: [...given.words] }), ({ line }) => new Error(line))
  return [...given.words, options]
}

const yes = { yes: "true" }

describe.each(names)("the name %j", (name) => {
  it("survives the commands of `due`", () => {
    const stop = (entry) => parse(`synod actors ${dueRow({ kind: "job", due: null, json: null, ...entry })[0]}`)
    expect(stop({ execution: { workflow: name, key: name } })).toEqual(["workflows", "terminate", name, name, yes])
    expect(stop({ kind: "item", queue: name, itemKey: name, itemId: "1" }))
      .toEqual([
        "ask",
        "WorkflowQueue",
        name,
        "Withdraw",
        expect.toSatisfy((json) => JSON.parse(json).key === name),
        {}
      ])
  })

  it("survives the commands of logs and errors", () => {
    let logged = ""
    const env = { store: { node: "a" }, tasks: { warn: (_, text) => logged = text } }
    warnOfAbsentTask({ epoch: { env }, type: { name } })
    expect(parse(logged.split("run: ")[1])).toEqual(["purge", name, "cron", yes])
    expect(parse(purgeCommandOf(name).slice(1, -1))).toEqual(["purge", "WorkflowExecution", name, yes])
    expect(parse(replayLine(name, {}, name))).toEqual([name, { strategy: "random", model: name }])
  })

  it("survives as the value of an option", () => {
    const group = { id: "0123456789", trouble: "defect", name, status: "failed", tag: null, cause: "", count: 1 }
    const lines = causeLines({ gap: null, groups: [{ ...group, first: 0, last: 0, example: "", releases: [] }] })
    expect(parse(lines.at(-1))).toEqual(["workflows", "list", { workflow: name, status: "failed", cause: group.id }])
    expect(parse(`synod actors due ${printedOptions({ cursor: name })}`)).toEqual(["due", { cursor: name }])
  })
})
