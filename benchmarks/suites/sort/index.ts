/**
 * Sorting: the kernel compared with the sort of the JavaScript engine and with polars, files of records and CSV files
 * compared with GNU sort, and two nodes compared with one.
 */
import process from "node:process"
import * as Radix from "../../../src/protocols/sort/Radix.js"
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import * as Csv from "./csv.js"
import { start as startNodes } from "./nodes.js"
import { expected, timed } from "./numbers.js"
import * as Polars from "./polars.js"
import * as Records from "./records.js"

const version = versionOf("effect")

const kernel: Group = {
  name: "10 million doubles, one thread",
  unit: "CPU milliseconds",
  basis: "value",
  operations: 10_000_000,
  quickOperations: 10_000,
  expected,
  settings: { input: "uniform in [0, 1)" },
  implementations: [
    {
      name: "Radix.sort",
      role: "ours",
      version,
      start: timed((numbers) => {
        Radix.sort(numbers)
        return numbers
      })
    },
    {
      name: "Float64Array.sort",
      role: "peer",
      peer: "typed-array",
      version: process.version,
      start: timed((numbers) => numbers.sort())
    },
    {
      name: "nodejs-polars",
      role: "external",
      peer: "polars",
      version: "installed",
      requires: { installed: Polars.isInstalled, hint: "npm install --no-save nodejs-polars@0.25.2" },
      start: Polars.start
    }
  ]
}

const gnuSort = (start: Implementation["start"]): Implementation => ({
  name: "GNU sort",
  role: "external",
  peer: "gnu-sort",
  version: "installed",
  requires: { installed: Records.hasGnu, hint: "GNU coreutils" },
  start
})

const records: Group = {
  name: "a million records, from file to file",
  unit: "records per CPU second",
  basis: "cpu",
  operations: 1_000_000,
  quickOperations: 20_000,
  expected: Records.expected,
  settings: { "record bytes": 100, "key bytes": 10 },
  implementations: [
    { name: "Records.sort", role: "ours", version, start: Records.ours },
    gnuSort(Records.gnu)
  ]
}

const csv: Group = {
  name: "CSV file against GNU sort",
  unit: "rows per second",
  basis: "wall",
  operations: 900_000,
  quickOperations: 2_000,
  expected: Csv.expected,
  settings: { columns: 4, threads: 2, memory: "1 GiB" },
  implementations: [{ name: "synod sort", role: "ours", version, start: Csv.ours }, gnuSort(Csv.gnu)]
}

const nodes: Group = {
  name: "10 million doubles, shared memory",
  unit: "elements per second",
  basis: "wall",
  operations: 10_000_000,
  quickOperations: 10_000,
  expected,
  settings: { network: "workers" },
  implementations: [
    { name: "two nodes", role: "ours", version, start: startNodes(2) },
    { name: "one node", role: "peer", peer: "one-node", version, start: startNodes(1) }
  ]
}

export const sort: Suite = {
  name: "sort",
  about: "sorting numbers and records",
  usesDisk: false,
  groups: [kernel, records, csv, nodes]
}
