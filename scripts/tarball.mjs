// Checks the package as users install it. It packs dist, unpacks it next to links to the installed dependencies, and
// then checks that
// 1. internal modules cannot be imported (ERR_PACKAGE_PATH_NOT_EXPORTED), public ones can, and the command can be run;
// 2. a program that imports all public modules type-checks with both compilers, and with the module resolutions
//    NodeNext and Bundler; the declarations are complete, and so are those of a library that uses them;
// 3. every link in the package's pages leads to a file of the package;
// 4. Node.js and bundlers get the same names from their different files, and a bundle has only what it uses;
// 5. a bundle needs no optional package, unless its module is made for that package;
// 6. the package is small, prints its version, and names lines of src in stack traces;
// 7. `synod/durable` has the modules of `synod`, and loads only what durable actors need;
// 8. an editor shows documentation at each overload;
// 9. publint and attw find no fault.
// usage: node scripts/tarball.mjs
import { buildSync } from "esbuild"
import { spawnSync } from "node:child_process"
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync
} from "node:fs"
import { writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import process from "node:process"
import { pathToFileURL } from "node:url"
import { ensureBuilt } from "./build.mjs"
import { supportedModules } from "./modules.mjs"
import { checkOverloads } from "./package/editor.mjs"
import { checkLoads } from "./package/loads.mjs"
import { manifest, namesIn, publicModules, root, sourceOf } from "./package/manifest.mjs"

const maxBytes = 28_000_000

const temporary = mkdtempSync(join(tmpdir(), "synod-tarball-"))
const failures = []

const run = (command, args, cwd) => {
  const { error, status, stderr, stdout } = spawnSync(command, args, { cwd, encoding: "utf8", maxBuffer: 1 << 28 })
  if (error) throw error
  return { status, text: `${stdout}${stderr}`, stdout }
}

const runProgram = (text) => {
  writeFileSync(join(temporary, "program.mjs"), text)
  return run(process.execPath, ["program.mjs"], temporary)
}

/** Returns the path of the tarball. */
const pack = () => {
  const packed = run("npm", ["pack", "--json", "--ignore-scripts", "--pack-destination", temporary], root)
  if (packed.status !== 0) throw new Error(`npm pack failed: ${packed.text}`)
  const [{ entryCount, filename, unpackedSize }] = JSON.parse(packed.stdout)
  console.log(`size: ${(unpackedSize / 1e6).toFixed(1)} MB in ${entryCount} files`)
  if (unpackedSize > maxBytes) failures.push(`the package has ${unpackedSize} bytes, and may have ${maxBytes}`)
  return join(temporary, filename)
}

/** Unpacks the tarball to node_modules/synod of the temporary folder. All other packages there are links. */
const install = (tarball) => {
  const modules = join(temporary, "node_modules")
  mkdirSync(join(modules, manifest.name), { recursive: true })
  const unpacked = run("tar", ["-xzf", tarball, "--strip-components=1", "-C", join(modules, manifest.name)], temporary)
  if (unpacked.status !== 0) throw new Error(`tar failed: ${unpacked.text}`)
  for (const name of readdirSync(join(root, "node_modules")).filter((entry) => !entry.startsWith("."))) {
    symlinkSync(join(root, "node_modules", name), join(modules, name), "dir")
  }
  return join(modules, manifest.name)
}

const importAll = (specifiers) => {
  const program = `
    const outcomes = {}
    for (const specifier of ${JSON.stringify(specifiers)}) {
      outcomes[specifier] = await import(specifier).then(() => "imports", (error) => error.code ?? String(error))
    }
    process.stdout.write(JSON.stringify(outcomes), () => process.exit(0))`
  const outcome = runProgram(program)
  if (outcome.status !== 0) {
    throw new Error(`importing the modules ended with status ${outcome.status}: ${outcome.text}`)
  }
  return JSON.parse(outcome.stdout)
}

/** Returns the differences between the joined and the single modules, and between `synod` and its paths. */
const differences = (installed, names) => {
  const program = `
    import assert from "node:assert"
    const load = (file) => import(${JSON.stringify(pathToFileURL(join(installed, "dist/")).href)} + file + ".js")
    const isModule = (value) => value?.[Symbol.toStringTag] === "Module"
    // Schemas store the name of a class. Other functions may get another name.
    const outline = (value) =>
      isModule(value) ? Object.fromEntries(Object.entries(value).map(([name, part]) => [name, outline(part)]))
      : typeof value === "function" && /^class\\b/.test(Function.prototype.toString.call(value)) ? value.name
      : typeof value
    for (const [name, source] of ${JSON.stringify(names.map((name) => [name, sourceOf(name)]))}) {
      assert.deepStrictEqual(outline(await load(name)), outline(await load("modules/" + source)))
    }
    const [{ Actor, KeyValue }, byPath] = await Promise.all([import("synod"), import("synod/services/KeyValue")])
    assert.deepStrictEqual({ ...KeyValue }, { ...byPath })
    assert.strictEqual(Object.getPrototypeOf(Actor), null)
    process.exit(0)`
  const { status, text } = runProgram(program)
  return status === 0 ? undefined : text
}

/** Returns the files of the package that esbuild puts into the bundle of a program. */
const bundled = (contents, options) => {
  const stdin = { contents, resolveDir: temporary }
  const common = { bundle: true, write: false, metafile: true, format: "esm", external: ["effect", "node:*"] }
  const [{ inputs }] = Object.values(buildSync({ stdin, ...common, ...options }).metafile.outputs)
  return Object.keys(inputs).flatMap((file) => file.split("/synod/dist/").slice(1))
}

/** Returns the links to files that are not in the package. */
const brokenLinks = (folder) =>
  readdirSync(folder, { recursive: true }).filter((file) => file.endsWith(".md")).flatMap((file) => {
    const page = join(folder, file)
    const links = [...readFileSync(page, "utf8").matchAll(/\]\((?!https?:|#)([^)#\s]+)/g)].map(([, link]) => link)
    return links.filter((link) => !existsSync(join(dirname(page), link))).map((link) => `${file}: ${link}`)
  })

/** With `skipLibCheck: false` it also checks declarations, and ignores errors in those of other packages. */
const typeCheck = (compiler, module, moduleResolution, skipLibCheck = true) => {
  writeFileSync(
    join(temporary, "tsconfig.json"),
    JSON.stringify({
      compilerOptions: {
        target: "ES2025",
        module,
        moduleResolution,
        strict: true,
        exactOptionalPropertyTypes: true,
        noEmit: true,
        skipLibCheck,
        lib: ["ES2025"],
        types: ["node"]
      },
      files: ["consumer.ts"]
    })
  )
  const outcome = run(process.execPath, [join(root, compiler), "-p", "tsconfig.json"], temporary)
  const ours = outcome.text.split("\n").filter((line) => /^(consumer\.ts|node_modules\/synod\/)/.test(line))
  if (skipLibCheck ? outcome.status !== 0 : ours.length > 0) {
    failures.push(`${compiler} with ${moduleResolution}:\n${outcome.text}`)
  } else {
    console.log(
      `types: ${compiler.split("/").slice(1, -2).join("/")} with ${moduleResolution}${
        skipLibCheck ? "" : ", declarations checked"
      }: ok`
    )
  }
}

/** Returns the errors in the declarations of a library that exports our values again. They name private files. */
const errorsInDeclarations = (specifiers) => {
  const library = specifiers.map((name, at) =>
    `import * as M${at} from "${name}"\nexport const m${at} = { ...M${at} }\n`
  )
  writeFileSync(join(temporary, "library.ts"), library.join(""))
  const compiler = join(root, "node_modules/@typescript/native/bin/tsc")
  const options = "--ignoreConfig --skipLibCheck --strict --module NodeNext --types node".split(" ")
  const compile = (...args) => run(process.execPath, [compiler, ...options, ...args], temporary).text
  const errors = compile("--declaration", "--emitDeclarationOnly", "library.ts")
  if (errors !== "") return errors
  // skipLibCheck would skip a .d.ts file
  copyFileSync(join(temporary, "library.d.ts"), join(temporary, "declarations.ts"))
  return compile("--noEmit", "declarations.ts")
}

/** Runs a linter of packages. */
const lint = (command, ...args) => {
  const { status, text } = run(join(root, "node_modules", ".bin", command), args, temporary)
  if (status === 0) console.log(`${command}: ok`)
  else failures.push(`${command}:\n${text}`)
}

const optional = Object.keys(manifest.peerDependenciesMeta)

/** The modules that are made for an optional package. */
const integrations =
  /(^|\/)(Postgres\w+|Actor(Entity|Gateway|Client|Workflows|Queues|RateLimits)|Cluster\w+|SqlInbox|[Rr]eact|testing)$/

/** Bundles the modules where no optional package is installed. Throws if a module needs one. */
const bundleWithoutOptional = (specifiers) => {
  const contents = specifiers.map((specifier, at) => `export * as M${at} from "${specifier}"`).join("\n")
  const alias = Object.fromEntries(optional.map((name) => [name, "not-installed"]))
  const external = Object.keys(manifest.peerDependencies).filter((name) => !optional.includes(name))
  bundled(contents, { platform: "node", alias, external, logLevel: "silent" })
}

/** Returns the optional packages in the bundle of a program, where all of them are installed. */
const optionalIn = (contents) => {
  const options = { bundle: true, write: false, metafile: true, platform: "node", format: "esm", external: ["effect"] }
  const { outputs } = buildSync({ stdin: { contents, resolveDir: temporary }, ...options }).metafile
  const files = Object.keys(Object.values(outputs)[0].inputs)
  return optional.filter((name) => files.some((file) => file.includes(`node_modules/${name}/`)))
}

/** Returns what is wrong with the stack trace of an error from a joined file. */
const faultOfStack = () => {
  const { text } = runProgram(`
    process.setSourceMapsEnabled(true)
    const { Reader } = await import("synod/network/Codec")
    try { new Reader(new Uint8Array(0)).u8() } catch (error) { console.log(error.stack) }`)
  const [, file, line] = /at Reader\.u8 \(.*?\/synod\/(src\/[^:]+):(\d+)/.exec(text) ?? []
  const source = file === undefined ? "" : readFileSync(join(root, file), "utf8").split("\n")[line - 1]
  return source.includes("the frame ends early") ? undefined : `the stack trace does not name the line of src:\n${text}`
}

try {
  if (!ensureBuilt("package")) throw new Error("the build failed, see above")
  const tarball = pack()
  const installed = install(tarball)
  const open = publicModules().map(({ path }) => path)
  const hidden = namesIn(join(installed, "dist"), ".js").filter((name) => !open.includes(name))
  const specifier = (name) => name === "index" ? manifest.name : `${manifest.name}/${name}`
  const refused = hidden.flatMap((name) => [name, `types/${name}`, `dist/${name}.js`].map(specifier))

  if (hidden.length === 0) failures.push("the tarball has no private module")
  const outcomes = importAll([...refused, ...open.map(specifier)])
  for (const name of refused.filter((name) => outcomes[name] !== "ERR_PACKAGE_PATH_NOT_EXPORTED")) {
    failures.push(`${name} can be imported, although it is private: ${outcomes[name]}`)
  }
  for (const name of open.map(specifier)) {
    const isForVitest = name.endsWith("/testing") // vitest can only be imported in its own workers
    if (isForVitest && outcomes[name].includes("Vitest failed to access its internal state")) continue
    if (outcomes[name] !== "imports") failures.push(`${name} cannot be imported: ${outcomes[name]}`)
  }
  console.log(`imports: ${hidden.length} internal modules refused, ${open.length} public ones imported`)

  const single = open.filter((name) => outcomes[specifier(name)] === "imports")
  const different = differences(installed, single)
  if (different !== undefined) failures.push(`the joined modules differ from the single ones:\n${different}`)
  for (const options of [{ platform: "node" }, { platform: "browser", conditions: [] }]) {
    const files = bundled(`export { Prng } from "synod"`, options)
    if (files.toSorted().join() !== "modules/core/Prng.js,modules/index.js,modules/names/Prng.js") {
      failures.push(`a bundle of Prng has the files ${files.join(", ")}`)
    }
  }
  console.log(`joined modules: ${single.length} compared`)
  console.log(checkLoads(installed))
  console.log(checkOverloads(installed))

  bundleWithoutOptional(open.filter((name) => !integrations.test(name)).map(specifier))
  const extra = optionalIn(
    `export { Actor, ActorRef, ActorSystem, DistributedLock, KeyValue, Raft, Storage } from "synod"
    export * as DiskState from "synod/services/DiskState"
    export { layerTcp } from "synod/network/Network"
    export { Client } from "synod/client"`
  )
  if (extra.length > 0) failures.push(`a bundle has packages that it does not use: ${extra.join(", ")}`)

  for (const script of ["preinstall", "install", "postinstall", "prepare"].filter((name) => name in manifest.scripts)) {
    failures.push(`npm warns each user about the script ${script}`)
  }

  const fault = faultOfStack()
  if (fault !== undefined) failures.push(fault)

  for (const [name, file] of Object.entries(manifest.bin)) {
    const path = join(installed, file)
    if (!existsSync(path)) failures.push(`bin ${name}: ${file} is not in the tarball`)
    else if (!readFileSync(path, "utf8").startsWith("#!/usr/bin/env node\n")) {
      failures.push(`bin ${name}: ${file} does not begin with #!/usr/bin/env node`)
    }
    const printed = run(process.execPath, [path, "--version"], temporary).text.trim()
    if (printed !== manifest.version) failures.push(`${name} --version prints ${printed}, not ${manifest.version}`)
  }

  // an application has esbuild only if it has installed it
  rmSync(join(temporary, "node_modules", "esbuild"))
  copyFileSync(join(installed, "examples", "models", "queue.ts"), join(temporary, "queue.ts"))
  const checked = run(process.execPath, [join(installed, manifest.bin.synod), "check", "./queue.ts"], temporary)
  if (checked.status !== 0) failures.push(`synod check does not read a model without esbuild:\n${checked.text}`)
  const shopCheck = ["check", join(installed, "examples", "shop", "check.ts"), "--max-faults", "0"]
  const actors = run(process.execPath, [join(installed, manifest.bin.synod), ...shopCheck], temporary)
  if (actors.status !== 0) failures.push(`synod check does not check the shop from the package:\n${actors.text}`)

  const consumer = open.map((name, index) =>
    `import * as M${index} from "${specifier(name)}"\nexport const m${index} = M${index}\n`
  )
  writeFileSync(join(temporary, "package.json"), JSON.stringify({ type: "module", private: true }))
  writeFileSync(join(temporary, "consumer.ts"), consumer.join(""))
  typeCheck("node_modules/typescript/bin/tsc", "ESNext", "Bundler")
  typeCheck("node_modules/@typescript/native/bin/tsc", "NodeNext", "NodeNext", false)

  const errors = errorsInDeclarations(supportedModules().map(({ path }) => specifier(path)))
  if (errors !== "") failures.push(`the declarations of a library that uses the package are wrong:\n${errors}`)

  lint("publint", installed, "--strict", "--pack", "false")
  // attw creates several programs for each module; the source of the second one has another path
  lint("attw", tarball, "--profile", "esm-only", "--entrypoints", "./core/Protocol", "./services/LockError")

  const links = brokenLinks(installed)
  if (links.length > 0) failures.push(`links that lead nowhere in the package:\n${links.join("\n")}`)
} catch (error) {
  failures.push(error instanceof Error ? error.message : String(error))
} finally {
  rmSync(temporary, { recursive: true, force: true })
}
for (const failure of failures) console.error(failure)
process.exitCode = failures.length === 0 ? 0 : 1
