import { Stream } from "effect"
import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Datasets, DistributedSort } from "synod"
import { newFolder, onCluster, onDisk, timedCommand } from "../places.mjs"
import { linear, numbersOf, timed } from "../row.mjs"

const sort = DistributedSort.layer({ datasets: Datasets.files })

const sortedDoubles = (place) =>
  linear("doubles in a file", place, 300_000, function*(size) {
    const numbers = Float64Array.from(numbersOf(size))
    const [input, output] = ["input", "output"].map((name) => join(newFolder(), name))
    writeFileSync(input, numbers)
    yield* timed(size, DistributedSort.run({ kind: "float64", input, output }))
    assert.ok(readFileSync(output).equals(Buffer.from(numbers.toSorted().buffer)))
  })

const sortedLines = (name, size, lineOf, args) =>
  linear(name, { through: "synod sort" }, size, function*(size) {
    const folder = newFolder()
    const numbers = numbersOf(size)
    const textOf = (all) => Array.from(all, (number) => `${lineOf(number)}\n`).join("")
    writeFileSync(join(folder, "input"), textOf(numbers))
    yield* timedCommand(size, folder, ["sort", "--input", "input", "--output", "output", ...args])
    assert.ok(readFileSync(join(folder, "output"), "utf8") === textOf(numbers.toSorted()), "the output is not sorted")
  })

export const rows = [
  sortedDoubles(onDisk(sort)),
  sortedDoubles(onCluster(sort, "raft", "three nodes")),
  linear(
    "doubles in a stream",
    onDisk(DistributedSort.layer({ datasets: Datasets.memory() })),
    200_000,
    function*(size) {
      const numbers = Float64Array.from(numbersOf(size))
      const pieces = Stream.map(
        Stream.range(0, size / 1_000 - 1),
        (i) => new Uint8Array(numbers.buffer, 8_000 * i, 8_000)
      )
      const sorted = yield* timed(size, Stream.runCollect(DistributedSort.stream("float64", pieces)))
      assert.ok(Buffer.concat([...sorted]).equals(Buffer.from(numbers.toSorted().buffer)))
    }
  ),
  sortedLines("numbers as text", 50_000, String, ["--format", "text", "--type", "float64"]),
  sortedLines("rows of a CSV file", 20_000, (number) => `item ${number % 1_000},${number}`, [
    "--column",
    "2",
    "--header",
    "no"
  ])
]
