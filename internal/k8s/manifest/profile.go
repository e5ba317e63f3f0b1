package manifest

import (
	"errors"
	"fmt"
	"path"

	core "k8s.io/api/core/v1"
)

const (
	profileAnnotation = "storebench/profile"
	profileVolume     = "storebench-profile"
	profilePath       = "/etc/storebench/profile.yaml"
	// maxProfileSize is half of what Kubernetes allows for all annotations of an object, in bytes.
	maxProfileSize = 128 << 10
)

// mountProfile gives the storebench container a file with text, and returns its path. The text is
// an annotation of the pod, which unlike a ConfigMap needs no further permission and cannot be left behind.
func mountProfile(pod *core.PodTemplateSpec, text []byte) (string, error) {
	if len(text) > maxProfileSize {
		return "", fmt.Errorf("--profile: the profile is too large for a job (over %d KiB): merge similar stream groups", maxProfileSize>>10)
	}
	if urlCredentials.Match(text) {
		return "", errors.New("--profile: a URL in the profile contains a password or token, which would be visible in the job")
	}
	pod.Annotations = mergeMaps(pod.Annotations, map[string]string{profileAnnotation: string(text)})
	file := core.DownwardAPIVolumeFile{
		Path:     path.Base(profilePath),
		FieldRef: &core.ObjectFieldSelector{FieldPath: "metadata.annotations['" + profileAnnotation + "']"},
	}
	source := core.VolumeSource{DownwardAPI: &core.DownwardAPIVolumeSource{Items: []core.DownwardAPIVolumeFile{file}}}
	pod.Spec.Volumes = append(pod.Spec.Volumes, core.Volume{Name: profileVolume, VolumeSource: source})
	container := findContainer(&pod.Spec)
	container.VolumeMounts = append(container.VolumeMounts, core.VolumeMount{Name: profileVolume, MountPath: path.Dir(profilePath), ReadOnly: true})
	return profilePath, nil
}
