/**
 * The secrets that Synod generates for nodes on loopback. They are files that only their user can read, in
 * `$XDG_STATE_HOME/synod` or `~/.local/state/synod`. Each function throws if the system refuses.
 */
import { randomBytes } from "node:crypto"
import * as fs from "node:fs"
import { homedir } from "node:os"
import { dirname, isAbsolute, join } from "node:path"
import process from "node:process"
import { weaknessOf } from "../../core/internal/exposure.js"
import type { Address } from "../../network/Network.js"

const pathOf = (name: string): string => {
  const state = process.env["XDG_STATE_HOME"] ?? ""
  return join(isAbsolute(state) ? state : join(homedir(), ".local", "state"), "synod", name)
}

/** Not from `Random`, whose seed a program may fix. */
export const generateSecret = (): string => randomBytes(32).toString("hex")

/** Returns the secret that the nodes of this user share. Of several nodes that create it at once, the first wins. */
export const loopbackSecret = (): string => {
  const file = pathOf("secret")
  try {
    if (!fs.existsSync(file)) writePrivate(file, generateSecret(), fs.linkSync)
  } catch (error) {
    if (!fs.existsSync(file)) throw error
  }

  const secret = readPrivate(file)
  if (weaknessOf(secret) !== undefined) throw new Error(`${file} is damaged, so delete it`)
  return secret
}

/** The file with the generated token of the node at an address. A token that reaches another port is of no use there. */
export const tokenFileOf = ({ host, port }: Address): string =>
  pathOf(`${host.startsWith("127.") ? host : "127.0.0.1"}-${port}.token`)

/** Reads a file, unless another user could have read or written it. */
export const readPrivate = (file: string): string => {
  const { mode, uid } = fs.statSync(file)
  const user = process.geteuid?.() // Windows has none, and protects the folders of a user itself
  if (user !== undefined && (uid !== user || (mode & 0o077) !== 0)) {
    throw new Error(`other users have access to ${file}, so delete it`)
  }
  return fs.readFileSync(file, "utf8").trim()
}

/** Writes a file that appears completely or not at all. `publish` gives the draft its name. */
export const writePrivate = (file: string, text: string, publish = fs.renameSync): void => {
  const draft = `${file}.${randomBytes(8).toString("hex")}`
  fs.mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
  try {
    fs.writeFileSync(draft, `${text}\n`, { flag: "wx", mode: 0o600, flush: true })
    publish(draft, file)
  } finally {
    fs.rmSync(draft, { force: true })
  }
}
