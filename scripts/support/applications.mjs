// Applications that use Synod as their users do.
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { ensureBuilt } from "../build.mjs"
import { manifest, readJson, root } from "../package/manifest.mjs"
import { run, stopAll } from "./processes.mjs"

/** Returns a folder outside of the checkout. When this process ends, it stops its children and deletes the folder. */
export const temporaryFolder = (name) => {
  const folder = mkdtempSync(join(tmpdir(), `synod-${name}-`))
  process.on("exit", () => {
    stopAll()
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
  })
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130))
  return folder
}

export const emptyProject = (folder, dependencies = {}) => {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module", private: true, dependencies }))
  return folder
}

export const distOf = (application) => join(application, "node_modules", "synod", "dist")

const buildPackage = () => {
  if (!ensureBuilt("package")) throw new Error("the build failed, see above")
}

/** An application with the package of this checkout, and links to its dependencies. It needs no registry. */
export const linked = (folder) => {
  buildPackage()
  mkdirSync(join(emptyProject(folder), "node_modules"))
  for (const name of readdirSync(join(root, "node_modules")).filter((entry) => !entry.startsWith("."))) {
    symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name), "dir")
  }
  // vitest would compile a linked package again
  for (const name of ["package.json", "dist"]) {
    cpSync(join(root, name), join(folder, "node_modules", "synod", name), { recursive: true })
  }
  return folder
}

/** Packs this checkout into a folder, and returns the path of the tarball. */
export const packed = async (folder) => {
  buildPackage()
  await run("npm", ["pack", "--ignore-scripts", "--loglevel=error", "--pack-destination", folder], root)
  return join(folder, `${manifest.name}-${manifest.version}.tgz`)
}

export const isEffect = (name) =>
  name === "effect" || (name.startsWith("@effect/") && name in manifest.peerDependencies)

/** An application with the Effect of this checkout. One command installs all, and fails if the peers do not fit. */
export const installed = async (folder, tarball) => {
  const packages = Object.keys(manifest.devDependencies)
    .filter((name) => isEffect(name) || ["@types/node", "vitest", "pg"].includes(name))
    .map((name) => `${name}@${readJson(join(root, "node_modules", name, "package.json")).version}`)
  const options = ["--strict-peer-deps", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"]
  await run("npm", ["install", tarball, ...packages, ...options], emptyProject(folder), process.env)
  return folder
}

/** Copies the checkout with its uncommitted changes, as a git repository with one commit. */
export const copyCheckout = async (folder) => {
  const listed = await run("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"], root)
  for (const file of listed.split("\0").filter((name) => name !== "" && existsSync(join(root, name)))) {
    cpSync(join(root, file), join(folder, file))
  }
  const git = (...args) => run("git", ["-c", "user.name=Synod", "-c", "user.email=synod@example.com", ...args], folder)
  await git("init", "--quiet")
  await git("add", "--all")
  await git("commit", "--quiet", "--no-gpg-sign", "--message", "Copy the checkout")
  return folder
}
