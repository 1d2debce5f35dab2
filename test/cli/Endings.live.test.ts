/** Commands whose environment fails: closed pipes, full disks and lost threads. */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { buildFirst, built, run } from "./support.js"

buildFirst()
const folder = mkdtempSync(join(tmpdir(), "endings-"))
const edges = join(folder, "edges")
beforeAll(() => {
  writeFileSync(edges, Array.from({ length: 50_000 }, (_, i) => `0 ${i + 1}\n`).join(""))
  return () => rmSync(folder, { recursive: true })
})

/** Runs a line of bash in which `synod` is the command and `$edges` a file of edges. */
const shell = (line: string) =>
  run("bash", ["-c", `synod() { "${process.execPath}" "${built}" "$@"; }; edges="${edges}"; cd "${folder}"; ${line}`])

describe("a command whose environment fails", () => {
  it("ends without a message if the reader of its output closes the pipe", async () => {
    const { stderr, stdout } = await shell("synod graph wcc --edges $edges | head -1; echo ${PIPESTATUS[0]}")
    assert.deepStrictEqual([stdout, stderr], ["0 0\n141\n", ""])
  })

  it("reports in one line that the disk is full, with exit status 1", async () => {
    if (spawnSync("mknod", [join(folder, "full"), "c", "1", "7"]).status !== 0) return // only root makes devices
    for (const where of ["> full", "--output full"]) {
      const { status, stderr } = await shell(`synod graph wcc --edges $edges ${where}`)
      assert.strictEqual(status, 1)
      assert.match(stderr, /^synod: .*: no space left on device\n$/)
    }
  })

  it("reports in one line that the thread of a node has ended", async () => {
    const dying =
      "import { isMainThread } from 'node:worker_threads'; if (!isMainThread) throw new Error('out of luck')"
    const started = ["--import", `data:text/javascript,${encodeURIComponent(dying)}`, built]
    const job = ["graph", "wcc", "--edges", edges, "--nodes", "2", "--network", "workers"]
    const { status, stderr } = await run(process.execPath, [...started, ...job])
    assert.deepStrictEqual([status, stderr], [1, "synod: the thread of a node has ended: out of luck\n"])
  })

  it("works if standard error is closed", async () => {
    const { stdout } = await shell("synod graph wcc --edges $edges --output values 2> >(true); echo $?")
    assert.match(stdout, /^values: 50001 vertices.*\n0\n$/)
  })
})
