/** Puts another version of the package beside this one. Node.js also loads this file without a compiler. */
import { execFileSync } from "node:child_process"
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

export const isTarball = (source: string): boolean => source.endsWith(".tgz")

/** Whether a path names a tarball of `npm pack`, or the folder of a built package. */
export const isPackage = (source: string): boolean =>
  existsSync(isTarball(source) ? source : join(source, "dist", "index.js"))

/**
 * Replaces a folder of this checkout by a copy of a package, and names that `synod`. The copy uses the dependencies of
 * this checkout, so both versions run on the same release of Effect.
 */
export const copyPackage = (source: string, folder: string): void => {
  if (!isPackage(source)) throw new Error(`${source} is neither a tarball of Synod nor the folder of a built package`)
  const parts = ["dist", "package.json"]
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  if (isTarball(source)) {
    execFileSync("tar", [
      "-xzf",
      source,
      "-C",
      folder,
      "--strip-components=1",
      ...parts.map((part) => `package/${part}`)
    ])
  } else {
    for (const part of parts) cpSync(join(source, part), join(folder, part), { recursive: true })
  }

  const manifest = join(folder, "package.json")
  writeFileSync(manifest, JSON.stringify({ ...JSON.parse(readFileSync(manifest, "utf8")), name: "synod" }))
}
