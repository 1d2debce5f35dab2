/** The examples for Kubernetes. */
import { readFileSync } from "node:fs"
import * as yaml from "yaml"

export const textOf = (file: string) =>
  readFileSync(new URL(`../../examples/kubernetes-actors/${file}.yaml`, import.meta.url), "utf8")

export const manifest = (file: string, kind: string) =>
  textOf(file).split(/^---$/m).map((text) => yaml.parse(text)).find((one) => one.kind === kind)

export const backupPod = manifest("common", "CronJob").spec.jobTemplate.spec.template
