import { spawnSync } from "node:child_process"
import process from "node:process"

/** The Node.js for the peers and the edition that need version 22. */
export const laterNode = process.env["BENCH_PEERS_NODE"] ?? process.execPath

export const laterNodeVersion = (): string =>
  spawnSync(laterNode, ["--version"], { encoding: "utf8" }).stdout?.trim() ?? ""

export const hasLaterNode = (): boolean => Number.parseInt(laterNodeVersion().slice(1)) >= 22
