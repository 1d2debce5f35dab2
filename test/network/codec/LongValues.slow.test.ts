import { describe, expect, it } from "@effect/vitest"
import { Digest } from "synod/core/Canonical"
import type { PageName } from "synod/core/Pages"
import { PageLost } from "synod/core/Pages"
import { PersistentMap } from "synod/core/PersistentMap"
import { bytesOf } from "synod/network/codec/bytes"
import { finished } from "synod/network/codec/pages/content"
import { mapCodec } from "synod/network/codec/pages/mapCodec"
import { MapPacker } from "synod/network/codec/pages/mapPacker"
import { text } from "synod/network/codec/pages/textCodec"
import { fromPages, toPages } from "synod/network/Paging"
import { MemoryPages } from "./memoryPages.js"

const texts = mapCodec(text)

const written = (map: PersistentMap<string>, pages: MemoryPages) => finished(toPages(texts, map, pages))

const digestOf = (map: PersistentMap<string>): string => {
  const digest = new Digest()
  for (const _ of texts.digest(map, digest)) continue
  return digest.toString()
}

const valueOf = (i: number): string => `${i}`.padEnd(5_000)

const longMap = (size: number) => PersistentMap.from(Array.from({ length: size }, (_, i) => [`key ${i}`, valueOf(i)]))

/** A reader that counts the pages of values. */
const counting = (pages: MemoryPages) => {
  const reader = {
    values: 0,
    read: (name: PageName) => {
      const page = pages.read(name)
      if (page.children.length === 0) reader.values++
      return page
    }
  }
  return reader
}

describe("a value with a page of its own", () => {
  it.each([1_022, 1_023, 4_094, 5_001, 100_003])("has the digest of its bytes, which pages store: %i", (length) => {
    const value = "abcdefg".repeat(length).slice(0, length)
    const digest = new Digest()
    texts.values.add(value, digest)
    expect(digest.lanes()).toEqual(new Digest().bytes(bytesOf((writer) => writer.string(value))).lanes())
  })

  it("is read once, and without its neighbours", () => {
    const pages = new MemoryPages()
    const reader = counting(pages)
    const map = fromPages(texts, written(longMap(500), pages), reader)
    expect([map.has("key 8"), map.has("key 500"), reader.values]).toEqual([true, false, 0])
    expect([map.get("key 7"), map.get("key 7"), reader.values]).toEqual([valueOf(7), valueOf(7), 1])
  })

  it.each([["objects", undefined], ["packed", new MapPacker(texts.values, 0)]])(
    "is not read for new neighbours, a digest or an image: %s",
    (_, packer) => {
      const pages = new MemoryPages()
      const reader = counting(pages)
      const grown = (map: PersistentMap<string>) => {
        const draft = PersistentMap.draft(map).packedBy(packer)
        for (let i = 0; i < 500; i++) draft.set(`new ${i}`, "short")
        return draft.finish()
      }
      const expected = grown(longMap(500))
      const map = grown(fromPages(texts, written(longMap(500), pages), reader))
      expect(digestOf(map)).toBe(digestOf(expected))
      expect(written(map, pages)).toBe(written(expected, new MemoryPages()))
      expect(reader.values).toBe(0)
      expect(map.toJSON()).toEqual(expected.toJSON())
    }
  )

  it.each([1, 20, 500])("is read from the latest image of a map with %i keys, which frees earlier images", (size) => {
    const pages = new MemoryPages()
    const [earlier, latest] = [counting(pages), counting(pages)]
    const map = fromPages(texts, written(longMap(size), pages), earlier)
    for (let i = 0; i < size; i++) map.has(`key ${i}`)
    finished(texts.paged.unload!(map, latest, Infinity) as Generator<void>)
    expect(map.toJSON()).toEqual(longMap(size).toJSON())
    expect([earlier.values, latest.values]).toEqual([0, size])
  })

  it("is the only loss if its page is missing, and can be read when the page is back", () => {
    const pages = new MemoryPages()
    const map = fromPages(texts, written(longMap(20), pages), pages)
    const [name, page] = [...pages.pages].find(([, { bytes }]) => Buffer.from(bytes).includes(valueOf(17)))!
    pages.pages.delete(name)
    expect(() => map.get("key 17")).toThrow(PageLost)
    for (let i = 0; i < 17; i++) expect(map.get(`key ${i}`)).toBe(valueOf(i))
    pages.pages.set(name, page)
    expect(map.get("key 17")).toBe(valueOf(17))
  })

  it("is read from pages with the earlier kinds of nodes, whose digests do not count", () => {
    const pages = new MemoryPages()
    const page = (hex: string, ...children: Array<PageName>) =>
      pages.write({ children, bytes: Buffer.from(hex, "hex") })
    const value = page(`904e${"78".repeat(5_000)}`)
    const branch = page(`02000c0000040262${value}0002610a73686f7274`, value)
    const map = fromPages(texts, page(`0203${branch}fb507d2ae34cf41a`, branch), pages)
    const expected = PersistentMap.from([["a", "short"], ["b", "x".repeat(5_000)]])
    expect(digestOf(map)).toBe(digestOf(expected))
    const again = fromPages(texts, written(map, pages), pages)
    expect([digestOf(again), again.toJSON()]).toEqual([digestOf(expected), expected.toJSON()])
  })
})
