/**
 * The file of `synod check --checkpoint`: the state of a search, with which a later run continues it.
 *
 * It starts with a line that names the format. A length and a head follow, and then the typed arrays of the search, which
 * are most of the file. They are written one by one, without a copy in memory.
 */
import * as Effect from "effect/Effect"
import type { FileHandle } from "node:fs/promises"
import { open } from "node:fs/promises"
import * as v8 from "node:v8"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import type { Checkpoint } from "../../../lab/checker/Checkpoint.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import type { Output } from "../output/outputs.js"
import { writeFile } from "../output/outputs.js"

const format = "synod checkpoint 1\n"

const kinds = { Int32Array, Uint8Array, Uint16Array }

type Numbers = Int32Array | Uint8Array | Uint16Array

const isNumbers = (array: ArrayBufferView): array is Numbers => Object.hasOwn(kinds, array.constructor.name)

/** Puts typed arrays aside. One that several fields share is put aside once. */
class Writer extends v8.DefaultSerializer {
  readonly arrays: Array<Numbers> = []

  _writeHostObject(array: ArrayBufferView): void {
    if (!isNumbers(array)) throw new TypeError(`a checkpoint cannot hold a ${array.constructor.name}`)
    this.writeUint32(this.arrays.push(array) - 1)
  }
}

class Reader extends v8.DefaultDeserializer {
  arrays: ReadonlyArray<Numbers> = []

  _readHostObject(): Numbers {
    return this.arrays[this.readUint32()]!
  }
}

interface Head {
  /** Identifies the model and the settings. */
  readonly check: string
  readonly arrays: ReadonlyArray<readonly [kind: keyof typeof kinds, length: number]>
  readonly body: Uint8Array
}

/** Replaces the file with this state. `check` identifies the model and the settings. */
export const write = (
  output: Output,
  check: string,
  checkpoint: Checkpoint
): Effect.Effect<void, BadInput | CheckFailed> =>
  writeFile(output, (file) =>
    Effect.tryPromise({
      try: async () => {
        const writer = new Writer()
        writer.writeHeader()
        writer.writeValue(checkpoint)
        const { arrays } = writer
        const head: Head = {
          check,
          arrays: arrays.map((array) => [array.constructor.name as keyof typeof kinds, array.length]),
          body: writer.releaseBuffer()
        }
        const bytes = v8.serialize(head)
        const length = Buffer.alloc(8)
        length.writeDoubleLE(bytes.length)
        const handle = await open(file, "w")
        try {
          for (const part of [Buffer.from(format), length, bytes, ...arrays]) await writeAll(handle, part)
          await handle.sync()
        } finally {
          await handle.close()
        }
      },
      catch: (error) => new CheckFailed({ message: `${output.option}: ${output.file}: ${reasonOf(error)}` })
    }))

const writeAll = async (handle: FileHandle, part: Uint8Array | Numbers): Promise<void> => {
  const bytes = Buffer.from(part.buffer, part.byteOffset, part.byteLength)
  for (let at = 0; at < bytes.length;) {
    at += (await handle.write(bytes, at, Math.min(bytes.length - at, 2 ** 30))).bytesWritten
  }
}

const readAll = async (handle: FileHandle, part: Uint8Array | Numbers): Promise<void> => {
  const bytes = Buffer.from(part.buffer, part.byteOffset, part.byteLength)
  for (let at = 0; at < bytes.length;) {
    const { bytesRead } = await handle.read(bytes, at, Math.min(bytes.length - at, 2 ** 30))
    if (bytesRead === 0) throw new Error("the file is not complete")
    at += bytesRead
  }
}

/** Returns the state in the file, or undefined if there is no file. Refuses that of another check. */
export const read = ({ file, option }: Output, check: string): Effect.Effect<Checkpoint | undefined, BadInput> =>
  Effect.tryPromise({
    try: async () => {
      const handle = await open(file, "r")
      try {
        const begin = Buffer.alloc(format.length + 8)
        await readAll(handle, begin)
        if (begin.toString("latin1", 0, format.length) !== format) {
          throw new Error("is not a checkpoint of this version")
        }
        const bytes = Buffer.alloc(begin.readDoubleLE(format.length))
        await readAll(handle, bytes)
        const head = v8.deserialize(bytes) as Head
        if (head.check !== check) {
          throw new Error("belongs to another model, or to other options: name another file, or delete this one")
        }
        const arrays = head.arrays.map(([kind, length]) => new kinds[kind](length))
        for (const array of arrays) await readAll(handle, array)
        const reader = new Reader(head.body)
        reader.arrays = arrays
        reader.readHeader()
        return reader.readValue() as Checkpoint
      } finally {
        await handle.close()
      }
    },
    catch: (error) => error
  }).pipe(
    Effect.catch((error) =>
      error instanceof Error && "code" in error && error.code === "ENOENT"
        ? Effect.succeed(undefined)
        : new BadInput({ message: `${option}: ${file}: ${reasonOf(error)}` })
    )
  )
