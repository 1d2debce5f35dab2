/** Judges an OpenAPI document with public validators. */
import { Validator } from "@seriousme/openapi-schema-validator"
import { Ajv2020 } from "ajv/dist/2020.js"
import { expect } from "vitest"

/** Returns a function that tells whether the document allows a body for the POST to a path. */
export const validated = async (text: string) => {
  expect(await new Validator().validate(JSON.parse(text))).toEqual({ valid: true })
  // that validator neither compares the names of operations, nor looks into schemas
  const [names, schemas] = [[], []]
  const { components, paths } = JSON.parse(text, (key, value) => {
    if ((key === "operationId" || key === "$id") && typeof value === "string") names.push(value)
    if (key === "schema") schemas.push(value)
    return value
  })
  expect(names).toEqual([...new Set(names)])
  const ajv = new Ajv2020({ strict: false, validateFormats: false })
  for (const schema of [...schemas, ...Object.values(components.schemas)]) ajv.validateSchema(schema, true)
  return (path, body) =>
    ajv.validate({ ...paths[path].post.requestBody.content["application/json"].schema, components }, body)
}
