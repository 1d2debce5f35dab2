import { assert, beforeAll, describe, it } from "@effect/vitest"
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { buildFirst, built, call, refusal, run } from "./support.js"

buildFirst()
const folder = mkdtempSync(join(tmpdir(), "sort-"))
beforeAll(() => () => rmSync(folder, { recursive: true }))

let files = 0
/** Sorts a file in place, and returns its new content. */
const sorted = async (content: string | Uint8Array, ...args: ReadonlyArray<string>): Promise<Buffer> => {
  const file = join(folder, `${files++}`)
  writeFileSync(file, content)
  const { status, stderr } = await call(["sort", "--input", file, "--output", file, "--network", "memory", ...args])
  assert.deepStrictEqual([status, stderr], [0, ""])
  return readFileSync(file)
}
const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le")

/** As numpy writes it, format version 1. */
const npy = (descr: string, shape: string, elements: Uint8Array): Buffer => {
  const head = `{'descr': '${descr}', 'fortran_order': False, 'shape': ${shape}, }`.padEnd(117).concat("\n")
  const length = Buffer.alloc(2)
  length.writeUInt16LE(head.length)
  return Buffer.concat([
    Buffer.from([0x93]),
    Buffer.from("NUMPY"),
    Buffer.from([1, 0]),
    length,
    Buffer.from(head),
    elements
  ])
}
const bytesOf = (numbers: Float64Array | BigInt64Array): Buffer => Buffer.from(numbers.buffer)

describe("synod sort of a text", () => {
  it("sorts lines by their numbers, and does not change their text", async () => {
    const text = "10\n1e3\n-0\n+5\n5\nNaN\n0\n-7.25\n-inf\n.5\n"
    assert.strictEqual(`${await sorted(text, "--type", "float64")}`, "-inf\n-7.25\n-0\n0\n.5\n+5\n5\n10\n1e3\nNaN\n")
  })

  it("compares integers of 64 bits exactly", async () => {
    const text = "9007199254740993\n9007199254740992\n-9223372036854775808\n1e3\n5.0\n9223372036854775807"
    const order = "-9223372036854775808\n5.0\n1e3\n9007199254740992\n9007199254740993\n9223372036854775807\n"
    assert.strictEqual(`${await sorted(text, "--type", "int64")}`, order)
  })

  it("keeps its encoding and its line ends, and its empty lines, and leaves out spaces", async () => {
    assert.strictEqual(`${await sorted("\ufeff3\r\n 1 \r\n2\r\n\r\n", "--type", "int64")}`, "\ufeff1\r\n2\r\n3\r\n\r\n")
    const wide = await sorted(utf16("\ufeff3\r\n1\r\n2\r\n"), "--type", "float64")
    assert.deepStrictEqual(wide, utf16("\ufeff1\r\n2\r\n3\r\n"))
  })

  it("names a line without a number, and does not change the file", async () => {
    const file = join(folder, "titled")
    for (
      const [text, type, line] of [
        ["value\n3\n", "float64", 1],
        ["3\n\n1,5\n", "float64", 3],
        ["1\n0.5\n", "int64", 2]
      ] as const
    ) {
      writeFileSync(file, text)
      const said = refusal(await call(["sort", "--input", file, "--output", file, "--type", type]))
      assert.include(said, `titled: line ${line}: `)
      assert.strictEqual(readFileSync(file, "utf8"), text)
    }
    const beyond = refusal(await call(["sort", "--input", file, "--output", file, "--type", "uint64"]))
    assert.include(beyond, "line 2: \"0.5\" is not a number of type uint64")
  })

  it("reads standard input, and writes only the result to standard output", async () => {
    const command =
      `printf '3\\n1\\n2\\n' | "${process.execPath}" "${built}" sort --type int64 --input - --output - --json`
    const { stderr, stdout } = await run("bash", ["-c", command])
    assert.strictEqual(stdout, "1\n2\n3\n")
    assert.deepInclude(JSON.parse(stderr), { format: "text", elements: 3 })
  })
})

describe("synod sort of numpy's arrays", () => {
  it("sorts the elements after the header", async () => {
    const array = (numbers: Float64Array) => npy("<f8", `(${numbers.length},)`, bytesOf(numbers))
    assert.deepStrictEqual(
      await sorted(array(Float64Array.of(3, -1, 2)), "--type", "float64"),
      array(Float64Array.of(-1, 2, 3))
    )
  })

  it("gives advice for an array that it cannot sort", async () => {
    const file = join(folder, "array.npy")
    const elements = bytesOf(BigInt64Array.of(4n, 3n, 2n, 1n))
    for (
      const [array, said] of [
        [npy("<i8", "(4,)", elements), "--type int64"],
        [npy(">f8", "(4,)", elements), "a.astype('<f8')"],
        [npy("<f8", "(2, 2)", elements), "a.ravel()"],
        [npy("<f8", "(5,)", elements), "damaged"]
      ] as const
    ) {
      writeFileSync(file, array)
      assert.include(refusal(await call(["sort", "--input", file, "--output", file, "--type", "float64"])), said)
      assert.deepStrictEqual(readFileSync(file), array)
    }
  })
})

describe("synod sort of elements", () => {
  it("reads any file with --format raw, and recognises binary files without it", async () => {
    const letters = Buffer.from("12345678ABCDEFGH12345678")
    assert.deepStrictEqual(
      await sorted(letters, "--type", "int64", "--format", "raw"),
      Buffer.from("1234567812345678ABCDEFGH")
    )
    const few = Float64Array.of(0.1, 1 / 3, -2.5)
    assert.deepStrictEqual(await sorted(bytesOf(few), "--type", "float64"), bytesOf(few.slice().sort()))
  })

  it("uses the given folder for temporary files, and removes them, also after an interruption", async () => {
    const [temporary, home] = [join(folder, "temporary"), join(folder, "home")]
    for (const made of [temporary, home]) mkdirSync(made)
    const file = join(home, "elements")
    writeFileSync(file, new Uint8Array(80_000_000))
    const args =
      `sort --type float64 --memory 1M --input "${file}" --output "${file}" --temporary-directory "${temporary}"`
    const { status, stderr } = await run("bash", [
      "-c",
      `"${process.execPath}" "${built}" ${args} & 
      until [ -n "$(ls "${temporary}")" ]; do sleep 0.05; done; kill -TERM $!; wait $!`
    ])
    assert.strictEqual(status, 1)
    assert.match(stderr, /^synod: SIGTERM: --output: .*elements: was not written\n$/)
    assert.deepStrictEqual([readdirSync(temporary), readdirSync(home)], [[], ["elements"]])
  })

  it("refuses a missing folder for temporary files", async () => {
    const file = join(folder, "none")
    writeFileSync(file, "")
    const args = [
      "sort",
      "--type",
      "float64",
      "--input",
      file,
      "--output",
      join(folder, "not"),
      "--temporary-directory"
    ]
    assert.include(refusal(await call([...args, join(folder, "absent")])), "temporary-directory")
    assert.isFalse(existsSync(join(folder, "not")))
  })
})
