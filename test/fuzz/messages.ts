/** The content of frames, journal records and checkpoints: the recorded ones of every codec, with random changes. */
import { readFileSync } from "node:fs"
import { CodecError, decodeSync } from "../../src/network/Codec.js"
import { codecs } from "../services/wireFormats.js"
import type { Judge } from "./inputs.js"
import { bent, pick } from "./inputs.js"

const recorded: ReadonlyArray<readonly [name: string, hex: string]> = JSON.parse(
  readFileSync("test/services/wireFormats.json", "utf8")
)

/** A codec returns a value or throws `CodecError`, whatever lengths and counts the bytes claim. */
export const messages: Judge = (choice) => {
  const [name, hex] = pick(choice, recorded)
  const bytes = Uint8Array.from(bent(Buffer.from(hex, "hex"), choice))
  try {
    decodeSync(codecs[name]!, bytes)
    return "read"
  } catch (error) {
    if (error instanceof CodecError) return "refused"
    throw new Error(`${name} ${Buffer.from(bytes).toString("hex")}: ${String(error)}`, { cause: error })
  }
}
