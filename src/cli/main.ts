#!/usr/bin/env node
/**
 * The `synod` command. Exit status: 0 = everything held, 1 = something failed and the report says what, 2 = invalid
 * input or usage, 3 = nothing failed, but something could not be judged, 141 = the reader of standard output closed the
 * pipe.
 */
import { version } from "../core/internal/version.js"
import { overview } from "./internal/overview.js"
import { missingPackageIn } from "./internal/process/packages.js"

// `process` is the global one, because an import of node:process also opens the standard streams
const words = process.argv.slice(2)

/** Effect is missing or too old. */
const refuse = async (error: Error): Promise<void> => {
  const effect = await import("effect/Effect").catch(() => undefined)
  const reason = effect === undefined || "forkChild" in effect
    ? missingPackageIn(error) ?? error.message
    : "this command needs Effect 4, but the application has an older version. Upgrade it: npm install effect@4"
  process.stderr.write(`synod: ${reason}\n`)
  process.exitCode = 2
}

// loading Effect takes most of the time of a short command
if (words.length === 1 && words[0] === "--version") process.stdout.write(`${version}\n\n`)
else if (words.length <= 1 && ["--help", "-h", undefined].includes(words[0])) process.stdout.write(`${overview}\n`)
else void import("./internal/commandLine.js").then(({ main }) => main(), refuse)
