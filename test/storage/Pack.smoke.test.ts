/** A pack that is longer than the buffers through which it is written. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { FilePages } from "../../src/storage/internal/FilePages.js"
import { nodeFileSystem } from "../../src/storage/internal/FileSystem.js"
import { temporary } from "./support.js"

it.live("law: each page of a long pack is read as it was written, before and after a restart", () =>
  Effect.flatMap(temporary, (folder) =>
    Effect.promise(async () => {
      const first = await FilePages.open(nodeFileSystem, folder, "a")
      const names: Array<string> = []
      for (let i = 0; i < 200; i++) {
        names.push(first.write({ children: [], bytes: new Uint8Array(i % 50 === 49 ? 1_500_000 : 100_000).fill(i) }))
        await first.room()
      }
      // `read` throws if the content does not have its name
      const lastBytes = (pages: FilePages) => names.map((name) => pages.read(name).at(-1))
      const expected = names.map((_, i) => i)
      expect(lastBytes(first)).toEqual(expected)
      await first.flush()
      await first.close()
      const second = await FilePages.open(nodeFileSystem, folder, "a")
      expect(lastBytes(second)).toEqual(expected)
      await second.close()
    })))
