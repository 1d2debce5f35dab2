// Carries out the `console` blocks of a page, and compares the results with what the page shows.
//
// - A `ts` block that begins with `// name.ts` creates that file, and a `diff` block changes it.
// - `$ cat FILE` creates that file from the lines below it.
// - `$ npx synod ...` must print the lines below it, if it has any. There, `...` stands for any text within a line, and a
//   line `...` for any lines. Its exit status must be 1 if the page shows an error, `synod: ...`, and otherwise 0.
// - A `mermaid` block after a command with `--trace FILE.mmd` must equal that file.
import { spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"

const withoutTimes = (output) => output.replaceAll(/\d+ ms of CPU/g, "some CPU")

const escaped = (text) => text.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")

const patternOf = (line) => line === "..." ? "(?:.*\n)*" : `${line.split("...").map(escaped).join(".*")}\n`

const matches = (printed, shown) => {
  const pattern = withoutTimes(shown).trimEnd().split("\n").map(patternOf).join("")
  return new RegExp(`^${pattern}$`).test(`${withoutTimes(printed).trimEnd()}\n`)
}

/** Carries out one command, and returns how it differs from the page, if it does. */
const carryOut = (command, shown, { folder, synod }) => {
  const file = /^cat (\S+)$/.exec(command)?.[1]
  if (file !== undefined) {
    writeFileSync(join(folder, file), shown)
    return undefined
  }

  const words = /^npx synod (.*)$/.exec(command)?.[1].split(" ")
  if (words === undefined) return `${command} is neither \`npx synod\` nor \`cat FILE\``
  const options = { cwd: folder, encoding: "utf8", timeout: 600_000 }
  const { status, stderr, stdout } = spawnSync(process.execPath, [synod, ...words], options)
  const printed = stdout + stderr
  const expected = /^synod: /m.test(shown) ? 1 : 0
  if (status !== expected) return `${command} exited with ${status} instead of ${expected}, and printed\n${printed}`
  return shown === "" || matches(printed, shown) ? undefined : `${command} printed\n${printed}`
}

/**
 * Returns the differences between the blocks of a page and what happens. `place.folder` is the folder in which the commands
 * run, and `place.synod` the script of the command line.
 */
export const differencesOf = (blocks, place) => {
  const differences = []
  let diagram
  for (const { code, file, kind } of blocks) {
    if (file !== undefined) writeFileSync(join(place.folder, file), code)

    if (kind === "mermaid" && diagram !== undefined) {
      const drawn = readFileSync(join(place.folder, diagram), "utf8")
      if (drawn !== code) differences.push(`the diagram differs from ${diagram}, which is\n${drawn}`)
    }
    diagram = undefined
    if (kind !== "console") continue

    for (const step of code.split(/^(?=\$ )/m)) {
      const [, command, shown] = /^(?:\$ )?(.*)\n([^]*)$/.exec(step)
      const difference = carryOut(command, shown, place)
      if (difference === undefined) diagram = /--trace (\S+\.mmd)/.exec(command)?.[1]
      else differences.push(difference)
    }
  }
  return differences
}
