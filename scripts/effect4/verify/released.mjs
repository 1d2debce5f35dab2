// Opens the data of released versions in the installed edition, with the programs that scripts/released.mjs uses.
import { spawnSync } from "node:child_process"
import { copyFileSync, existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { node } from "./processes.mjs"

/** What an application embeds. The other parts belong to the command and to Effect Cluster. */
const parts = ["schemas-raft", "schemas-multi-paxos", "pages-raft", "pages-pbft", "disk-state", "locks"]

export const releasedData = async (application, folder, released) => {
  if (!existsSync(released)) return `SKIPPED: ${released} is not here`
  // The programs get their Effect from this folder. Synod gets the plain one of the application.
  mkdirSync(join(folder, "node_modules"), { recursive: true })
  copyFileSync(new URL("readerEffect.mjs", import.meta.url), join(application, "readerEffect.mjs"))
  symlinkSync(join(application, "readerEffect.mjs"), join(folder, "node_modules", "effect.js"))
  symlinkSync(join(application, "node_modules", "synod", "dist"), join(folder, "dist"), "dir")
  writeFileSync(join(folder, "package.json"), "{}")

  const hasPostgres = spawnSync("initdb", ["--version"]).status === 0
  const versions = readdirSync(released).filter((name) => existsSync(join(released, name, "data")))
  if (versions.length === 0) throw new Error(`${released} holds no released version`)
  for (const version of versions) {
    const data = join(released, version, "data")
    const args = existsSync(join(data, "node-memory"))
      ? [join(released, "data2.mjs"), "open", folder, data, ...parts, ...hasPostgres ? ["postgres"] : []]
      : [join(released, "data.mjs"), "open", folder, data]
    await node(args, folder)
  }
  return `${versions.join(", ")}${hasPostgres ? "" : ", without PostgreSQL because initdb is not on the PATH"}`
}
