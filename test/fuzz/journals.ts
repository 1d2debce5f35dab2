/** The folder of a closed journal with a checkpoint and several segments, of which one file has random changes. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import assert from "node:assert/strict"
import * as fs from "node:fs"
import { fileStorage, life, recovered, show, temporary, text } from "../storage/support.js"
import type { Judge } from "./inputs.js"
import { bent, pick } from "./inputs.js"

const filesOf = (folder: string): Map<string, Buffer> =>
  new Map(
    fs.readdirSync(folder).filter((name) => !name.startsWith("LOCK")).map((
      name
    ) => [name, fs.readFileSync(`${folder}/${name}`)])
  )

/** A journal opens with all that it had, or it is refused and every byte stays as it is. */
export const journals = Effect.gen(function*() {
  const folder = yield* temporary
  const storage = fileStorage(folder)
  yield* life(storage, (journal) =>
    Effect.gen(function*() {
      for (let i = 0; i < 12; i++) {
        yield* journal.append([text(String(i).repeat(i % 3 === 0 ? 1_200 : 1)), text("more")])
        if (i === 1) yield* journal.checkpoint(text("checkpoint"), 2)
      }
    }))
  const files = filesOf(folder)
  const open = Effect.map(recovered(storage), ({ checkpoint, frames }) => JSON.stringify([checkpoint, show(frames)]))
  const expected = yield* open
  const judge: Judge = async (choice) => {
    const [name, bytes] = pick(choice, [...files])
    // most of the last segment is unused
    const used = Math.min(bytes.findLastIndex((byte) => byte !== 0) + 64, bytes.length)
    const tail = pick(choice, [bytes.subarray(used), Buffer.alloc(0)])
    const changed = new Map(files).set(name, Buffer.concat([bent(bytes.subarray(0, used), choice), tail]))
    for (const old of fs.readdirSync(folder)) fs.rmSync(`${folder}/${old}`)
    for (const [file, content] of changed) fs.writeFileSync(`${folder}/${file}`, content)
    const result = await Effect.runPromise(Effect.result(open))
    if (Result.isSuccess(result)) {
      assert.ok(result.success === expected, `a change of ${name} has changed the content`)
      return "whole"
    }
    assert.equal(result.failure._tag, "StorageCorrupt", result.failure.message)
    assert.deepEqual(filesOf(folder), changed)
    return "refused"
  }
  return judge
})
