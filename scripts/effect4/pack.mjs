// Writes the package for Effect 4 into effect4/build, with the steps that write the one for Effect 3.
// The registry gets that folder, under the name synod-effect4, and users install it as `synod@npm:synod-effect4`.
// npm installs a tarball under the name in its package.json. So the tarball is called synod, and cannot be published.
import { spawnSync } from "node:child_process"
import { cpSync, renameSync, rmSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import process from "node:process"
import { isCurrent } from "../build.mjs"
import { writeCommandLine } from "../package/commandLine.mjs"
import { writeDeclarations } from "../package/declarations.mjs"
import { forward } from "../package/forward.mjs"
import { writeLibrary } from "../package/library.mjs"
import { manifest, root } from "../package/manifest.mjs"
import { writeExamples } from "./examples.mjs"
import { writeGuide } from "./guide.mjs"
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

/** Both editions have the same command. */
const copyOrWriteCommandLine = () =>
  isCurrent()
    ? cpSync(join(root, "dist", "cli"), join(staged, "dist", "cli"), { recursive: true })
    : writeCommandLine(staged)

const writeDist = async () => {
  rmSync(join(staged, "dist"), { recursive: true, force: true })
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
      files: modules().map((name) => `../src/${name}.ts`),
      compilerOptions: {
        ...compilerOptions,
        composite: false,
        incremental: false,
        noCheck: true,
        declarationMap: false
      }
    })
  )
  const [imports] = await Promise.all([
    writeLibrary(staged, modules(), 4),
    writeDeclarations(staged, modules(), withPlainTypes),
    copyOrWriteCommandLine()
  ])
  assertDeclared(imports)
  forward(staged)
}

/** Returns the path of the tarball. */
export const pack = async () => {
  await writeDist()
  for (const name of manifest.files.filter((file) => file !== "dist")) {
    rmSync(join(staged, name), { recursive: true, force: true })
    cpSync(join(root, name), join(staged, name), { recursive: true })
  }
  writeExamples()
  writeGuide()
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
