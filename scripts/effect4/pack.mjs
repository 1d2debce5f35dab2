// Writes the package for Effect 4 into effect4/build, with the steps that write the one for Effect 3.
// The registry gets that folder, under the name synod-effect4, and users install it as `synod@npm:synod-effect4`.
// npm installs a tarball under the name in its package.json. So the tarball is called synod, and cannot be published.
import { spawnSync } from "node:child_process"
import { cpSync, existsSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { basename, join } from "node:path"
import process from "node:process"
import { writeDeclarations } from "../package/declarations.mjs"
import { manifest, root } from "../package/manifest.mjs"
import { isFresh, writeCode } from "./library.mjs"
import { edition, modules } from "./manifest.mjs"
import { withPlainTypes } from "./plainTypes.mjs"
import { staged, write, writeManifest } from "./stage.mjs"

/** An import without an adapter would find a package of Effect 3 in the root of the repository. */
const assertDeclared = (imports) => {
  const declared = { ...edition.dependencies, ...edition.optionalDependencies, ...edition.peerDependencies }
  const absent = imports.filter((id) => !id.startsWith("node:") && !(/^(@[^/]+\/)?[^/]+/.exec(id)[0] in declared))
  if (absent.length > 0) {
    throw new Error(`the edition for Effect 4 imports ${absent.join(", ")}, which it does not have`)
  }
  for (const id of imports.filter((id) => id.startsWith("effect/"))) {
    createRequire(join(staged, "package.json")).resolve(id)
  }
}

/** This file is written when the declarations in dist are complete. */
const stamp = join(staged, "build", "declarations.stamp")

/** Writes only the declarations of the staged source, unless they are current. */
export const ensureTypes = async () => {
  if (!isFresh(stamp) || !existsSync(join(staged, "dist", "index.d.ts"))) await writeTypes()
}

const writeTypes = async () => {
  rmSync(stamp, { force: true })
  const compilerOptions = {
    types: ["node"],
    rootDir: "../src",
    outDir: "../build/declarations",
    emitDeclarationOnly: true
  }
  write(
    "config/tsconfig.build.json",
    JSON.stringify({
      extends: "./tsconfig.base.json",
      files: modules().map(({ source }) => `../src/${source}.ts`),
      compilerOptions: {
        ...compilerOptions,
        composite: false,
        incremental: false,
        noCheck: true,
        declarationMap: false
      }
    })
  )
  await writeDeclarations(staged, modules(), withPlainTypes)
  writeFileSync(stamp, "")
}

const writeDist = async () => {
  rmSync(join(staged, "dist"), { recursive: true, force: true })
  const [imports] = await Promise.all([writeCode(), writeTypes()])
  assertDeclared(imports)
}

/** Returns the path of the tarball. */
export const pack = async () => {
  await writeDist()
  for (const name of manifest.files.filter((file) => file !== "dist" && !file.startsWith("!"))) {
    rmSync(join(staged, name), { recursive: true, force: true })
    cpSync(join(root, name), join(staged, name), {
      recursive: true,
      filter: (file) => basename(file) !== "node_modules"
    })
  }
  writeManifest({ ...edition, name: manifest.name, private: true })
  const { status } = spawnSync("npm", ["pack", "--ignore-scripts", "--loglevel=error"], {
    cwd: staged,
    stdio: ["ignore", "ignore", "inherit"],
    shell: process.platform === "win32"
  })
  writeManifest(edition)
  if (status !== 0) throw new Error("npm could not pack the edition for Effect 4")
  const tarball = join(staged, `${edition.name}-${edition.version}.tgz`)
  renameSync(join(staged, `${manifest.name}-${manifest.version}.tgz`), tarball)
  return tarball
}
