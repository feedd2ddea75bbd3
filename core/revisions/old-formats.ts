/** Lets the pods of releases before 0.8 match their templates, so that none is replaced for its age. */
import type { Container, Pod } from '../../crds/kubernetes.ts';
import { GAME_VARIABLES, hasAgonesSdk } from '../pods/agones-sdk.ts';
import { type Fields, fieldsOf, itemsOf } from '../util/plain-json.ts';

const isSdkVariable = ({ name, value }: Fields): boolean =>
  GAME_VARIABLES.some((each) => each.name === name && each.value === value);

/** 0.7.0 gave the variables of the Agones SDK to no init container, so a comparison leaves them out of any pod. */
export function withoutInitVariables(pod: Pod): Pod {
  if (!hasAgonesSdk(pod)) return pod;
  const strip = (container: Container): Container => ({
    ...container,
    env: itemsOf(container.env).filter((each) => !isSdkVariable(fieldsOf(each))),
  });
  return { ...pod, spec: { ...pod.spec, initContainers: pod.spec.initContainers?.map(strip) } };
}
