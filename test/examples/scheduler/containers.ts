/** Runs the Dockerfile and the compose file of examples/scheduler as processes, with a folder for each file system. */
import { exec, spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import { expect, onTestFinished } from "vitest"
import * as yaml from "yaml"
import { freePorts } from "../../../benchmarks/harness/Ports.js"
import { loopback } from "../../network/certificates.js"

export const root = fileURLToPath(new URL("../../../", import.meta.url))
export const manifestIn = (folder: string) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))

/** A packed Synod. With it, npm really installs the packages, which needs a registry. */
const tarball = process.env["SCHEDULER_TARBALL"]

const shell = (command: string, cwd: string) => promisify(exec)(command, { cwd })

/** Replaces `npm install` and `npm prune` by links to the declared packages in this checkout. */
const link = async (folder: string, omitsDev: boolean) => {
  const { dependencies, devDependencies } = manifestIn(folder)
  await shell("rm -rf node_modules", folder)
  for (const name of Object.keys({ ...dependencies, ...omitsDev ? {} : devDependencies })) {
    const path = join(folder, "node_modules", name)
    mkdirSync(dirname(path), { recursive: true })
    symlinkSync(name === "synod" ? root : join(root, "node_modules", name), path)
  }
}

export const buildImage = async (home: string) => {
  const context = join(home, "context")
  mkdirSync(context)
  await shell(
    tarball === undefined
      ? `cp -r "${root}examples/scheduler/." . && touch synod.tgz`
      : `cp "${tarball}" synod.tgz && tar -xzf synod.tgz --strip-components=3 package/examples/scheduler`,
    context
  )
  const image = { context, files: "", workdir: "", env: {} as Record<string, string>, command: new Array<string>() }
  const here = () => join(image.files, image.workdir)
  const instructions: Record<string, (rest: string) => unknown> = {
    FROM: (rest) => image.files = join(home, rest.split(" AS ")[1] ?? "image"),
    WORKDIR: (rest) => mkdirSync(join(image.files, image.workdir = rest), { recursive: true }),
    COPY: (rest) => shell(`cp -a ${rest.replace(/--from=(\w+) /, "../$1").replace(/\S+$/, `"${here()}/$&"`)}`, context),
    RUN: (rest) =>
      tarball === undefined && /^npm (install|prune)/.test(rest)
        ? link(here(), rest.includes("--omit=dev"))
        : shell(rest.replace("chown node", "chown $(id -u)"), here()),
    USER: () => {},
    ENV: (rest) => Object.assign(image.env, Object.fromEntries([rest.split("=")])),
    CMD: (rest) => image.command = JSON.parse(rest)
  }
  for (const [, name, rest] of readFileSync(join(context, "Dockerfile"), "utf8").matchAll(/^(\w+) (.*)/gm)) {
    await instructions[name!]!(rest!)
  }
  return image
}

/** Each port of each container becomes a free port on loopback. */
export const compose = async (home: string, image: Awaited<ReturnType<typeof buildImage>>, secret: string) => {
  const text = readFileSync(join(image.context, "compose.yaml"), "utf8").replaceAll(/\$\{\w+:\?[^}]*\}/g, secret)
  const { services } = yaml.parse(
    text.replaceAll("/run/secrets", home).replace("${SYNOD_CREATE:-false}", "'true'"),
    { merge: true }
  )
  writeFileSync(join(home, "cert"), loopback.cert)
  writeFileSync(join(home, "key"), loopback.key)
  const [free, taken] = [[...await freePorts(9)], {} as Record<string, number>]
  const portOf = (service: string, port: string) => taken[`${service}:${port}`] ??= free.pop()!
  return Object.keys(services).map((name) => {
    const { environment, healthcheck, ports, volumes } = services[name]
    const local = (value: string) =>
      value.replaceAll(
        /([\w.]+):(\d{4})/g,
        (_, host, port) => `127.0.0.1:${portOf(host in services ? host : name, port)}`
      )
    const given: Record<string, string> = { ...image.env, ...environment }
    expect(given["HOST"]).toBe("0.0.0.0")
    const env = {
      ...Object.fromEntries(Object.entries(given).map(([key, value]) => [key, local(value)])),
      HOST: "127.0.0.1",
      SYNOD_DATA: join(home, name, given["SYNOD_DATA"]!),
      PORT: String(portOf(name, given["PORT"]!)),
      PATH: process.env["PATH"]
    }
    const files = join(home, name)
    cpSync(image.files, files, { recursive: true })
    const volume = join(files, volumes[0].split(":")[1])
    expect(volumes[0]).not.toMatch(/^\w:/) // Compose takes such a short name for a drive of Windows
    expect(existsSync(volume)).toBe(true)
    const run = ([program, ...args]: ReadonlyArray<string>) => {
      const child = spawn(program!, args, { cwd: join(files, image.workdir), env })
      for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => console.log(`${name}: ${data}`))
      const status = once(child, "exit").then(([code]) => code)
      onTestFinished(() => (child.kill("SIGKILL"), status))
      return { status, stop: () => (child.kill("SIGTERM"), status) }
    }
    const [url, admin] = ports.map((one: string) => `http://127.0.0.1:${portOf(name, one.split(":").at(-1)!)}`)
    const health = () => run(healthcheck.test.slice(1).map(local)).status
    return { admin: admin.replace("http", "https"), health, start: () => run(image.command), url, volume }
  })
}
