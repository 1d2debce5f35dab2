/** Journals of processes that are killed while they write. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { execFileSync, spawn } from "node:child_process"
import * as fs from "node:fs"
import process from "node:process"
import * as Prng from "../../src/core/Prng.js"
import { scaled, sized } from "../scale.js"
import { fileStorage, life, recovered, temporary, text, writeProgram } from "./support.js"

/** Appends forever, prints each number after it is acknowledged, and creates checkpoints regularly. */
const child = `import * as Effect from "effect/Effect"
import { makeFile } from "./storage/internal/FileStorage.js"
import { nodeFileSystem } from "./storage/internal/FileSystem.js"
const storage = makeFile({ directory: process.argv[2], segmentBytes: 16384 }, nodeFileSystem)
Effect.runPromise(Effect.scoped(Effect.gen(function*() {
  const journal = yield* storage.open({ node: "a", cluster: "test" })
  let waiting = 0
  const fill = () => {
    while (waiting < 40) {
      const next = journal.stats().lastSequence + 1
      waiting++
      journal.unsafeAppend([new TextEncoder().encode(String(next)), new Uint8Array(next % 300)], (error) => {
        if (error !== undefined) throw error
        waiting--
        process.stdout.write(next + "\\n")
        if (next % 400 === 0) Effect.runFork(journal.checkpoint(new TextEncoder().encode("upTo " + next), next))
        if (waiting < 20) fill()
      })
    }
  }
  fill()
  yield* Effect.never
})))
`

/** Appends until the file system fails, then prints the number of acknowledged frames and the error. */
const filler = `import * as Effect from "effect/Effect"
import { makeFile } from "./storage/internal/FileStorage.js"
import { nodeFileSystem } from "./storage/internal/FileSystem.js"
const storage = makeFile({ directory: process.argv[2], segmentBytes: 32768 }, nodeFileSystem)
Effect.runPromise(Effect.scoped(Effect.gen(function*() {
  const journal = yield* storage.open({ node: "a", cluster: "test" })
  for (let size = 1000;; size += 1000) {
    const error = yield* Effect.match(journal.append([new Uint8Array(size)]), { onFailure: (e) => e, onSuccess: () => {} })
    if (error === undefined) continue
    const again = yield* Effect.flip(journal.append([]))
    const { _tag, code, message, operation } = error
    return { acknowledged: journal.stats().durableSequence, _tag, code, message, operation, same: again === error }
  }
}))).then((found) => process.stdout.write(JSON.stringify(found)))
`

/**
 * Takes the lock several times, and checks each time that it is alone in the critical section. The last time it kills
 * itself there, and prints how often it had the lock.
 */
const fighter = `
import * as fs from "node:fs"
import { acquire } from "./storage/internal/Lock.js"
import { nodeFileSystem } from "./storage/internal/FileSystem.js"
const [directory, times] = [process.argv[2], Number(process.argv[3])]
const inside = directory + "/inside"
for (let held = 0; held < times;) {
  let claim
  try {
    claim = await acquire(nodeFileSystem, directory)
  } catch (error) {
    if (error._tag !== "StorageLocked") throw error
    await new Promise((resolve) => setImmediate(resolve))
    continue
  }
  held++
  fs.writeFileSync(inside, String(process.pid), { flag: "wx" })
  await new Promise((resolve) => setImmediate(resolve))
  if (fs.readFileSync(inside, "utf8") !== String(process.pid)) throw new Error("two processes hold the lock")
  fs.unlinkSync(inside)
  if (held === times) {
    fs.writeSync(1, String(held))
    process.kill(process.pid, "SIGKILL")
  }
  await claim.release()
}
`

const fight = (script: string, directory: string, times: number): Promise<number> =>
  new Promise((resolve, reject) => {
    const running = spawn(process.execPath, [script, directory, String(times)], { stdio: ["ignore", "pipe", "pipe"] })
    let said = ""
    let problem = ""
    running.stdout.on("data", (chunk) => said += String(chunk))
    running.stderr.on("data", (chunk) => problem += String(chunk))
    running.on("error", reject)
    running.on("close", (_code, signal) => signal === "SIGKILL" ? resolve(Number(said)) : reject(new Error(problem)))
  })

/** Runs the child until it has printed `count` numbers, kills it, and returns the last number. */
const killAfter = (script: string, directory: string, count: number): Promise<number> =>
  new Promise((resolve, reject) => {
    const running = spawn(process.execPath, [script, directory], { stdio: ["ignore", "pipe", "pipe"] })
    let said = ""
    let problem = ""
    let lines = 0
    running.stderr.on("data", (chunk) => problem += String(chunk))
    running.stdout.on("data", (chunk) => {
      const piece = String(chunk)
      said += piece
      for (const character of piece) if (character === "\n") lines++
      if (lines >= count) running.kill("SIGKILL")
    })
    running.on("error", reject)
    running.on("close", (_code, signal) => {
      if (signal !== "SIGKILL") return reject(new Error(problem))
      // The kill interrupted a number without a line end, so only those before it count.
      return resolve(Number(said.slice(0, said.lastIndexOf("\n")).split("\n").at(-1)))
    })
  })

const rounds = scaled(6)

describe("real processes", () => {
  it.effect(
    "processes killed at random moments lose no acknowledged frame, and the lock of a dead holder is taken over",
    () =>
      Effect.gen(function*() {
        const folder = yield* temporary
        const directory = yield* temporary
        writeProgram(folder, "child.js", child)
        const draw = Prng.make(2026)
        let checkpoints = 0
        for (let round = 1; round <= rounds; round++) {
          const acknowledged = yield* Effect.promise(() =>
            killAfter(`${folder}/child.js`, directory, 1 + draw.below(700))
          )
          const found = yield* recovered(fileStorage(directory, { segmentBytes: 16_384 }))
          const last = found.checkpointUpTo + found.frames.length
          expect(last, `round ${round}`).toBeGreaterThanOrEqual(acknowledged)
          expect(acknowledged).toBeGreaterThan(0)
          expect(found.incarnation).toBe(2 * round)
          if (found.checkpointUpTo > 0) {
            checkpoints++
            expect(found.checkpoint).toEqual(text(`upTo ${found.checkpointUpTo}`))
          }
          for (const [i, frame] of found.frames.entries()) {
            const sequence = found.checkpointUpTo + 1 + i
            expect(new TextDecoder().decode(frame[0])).toBe(String(sequence))
            expect(frame[1]?.length).toBe(sequence % 300)
          }
        }
        expect(checkpoints).toBeGreaterThan(rounds / 3)
      })
  )

  it.effect("a folder that a running process holds is refused", () =>
    Effect.gen(function*() {
      const directory = yield* temporary
      yield* life(fileStorage(directory), () => Effect.void)
      const holder = spawn("sleep", ["60"])
      yield* Effect.addFinalizer(() => Effect.sync(() => holder.kill("SIGKILL")))
      fs.writeFileSync(`${directory}/LOCK.0000000000000009`, `${holder.pid}\n?\n`)
      expect(yield* Effect.flip(recovered(fileStorage(directory)))).toMatchObject({
        _tag: "StorageLocked",
        pid: holder.pid
      })
      fs.writeFileSync(`${directory}/LOCK.0000000000000009`, `${holder.pid}\n1@another-boot\n`)
      expect((yield* recovered(fileStorage(directory))).incarnation).toBe(2)
    }))

  it.effect(
    "of several processes that compete for a folder and get killed, at most one holds it at a time",
    () =>
      Effect.gen(function*() {
        const folder = yield* temporary
        const directory = yield* temporary
        writeProgram(folder, "fighter.js", fighter)
        const fighters = Array.from(
          { length: 4 },
          (_, i) =>
            Effect.gen(function*() {
              let held = 0
              for (let life = 0; life < sized(2, 4); life++) {
                held += yield* Effect.promise(() => fight(`${folder}/fighter.js`, directory, 10 + 7 * i + life))
              }
              return held
            })
        )
        const held = yield* Effect.all(fighters, { concurrency: "unbounded" })
        for (const count of held) expect(count).toBeGreaterThan(20)
        // at most the last generations are left
        expect(fs.readdirSync(directory).filter((name) => name.startsWith("LOCK")).length).toBeLessThanOrEqual(2)
      })
  )

  it.effect("a file system without space fails the journal with its error code, and acknowledged frames remain", () =>
    Effect.gen(function*() {
      const folder = yield* temporary
      const directory = yield* temporary
      writeProgram(folder, "filler.js", filler)
      // files may not exceed 64 blocks of 512 bytes (1,024 in some shells), so a segment for a large frame does not fit
      const script = `ulimit -f 64; exec "${process.execPath}" "${folder}/filler.js" "${directory}"`
      const said = execFileSync("sh", ["-c", script], { encoding: "utf8" })
      const found = JSON.parse(said)
      expect(found).toMatchObject({
        _tag: "StorageFailed",
        code: "EFBIG",
        operation: "the creation of a segment",
        same: true
      })
      expect(found.message).toContain("EFBIG")
      expect(found.acknowledged).toBeGreaterThan(10)
      expect((yield* recovered(fileStorage(directory))).frames.length).toBe(found.acknowledged)
    }))
})
